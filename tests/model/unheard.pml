/* The coordinator is put back to the state that node 0 knew when it was cut off. Node 1 may have taken over
 * meanwhile, and may never be heard again. No two serve the slot, epochs rise, and nothing fresh is granted
 * while a client has a lease of the other node.
 *
 * Time as in leases.pml. The coordinator is away for GRACE when it is put back, as the manual asks.
 */
#define LEASE 2
#define GRACE 3
#define TERM 4   /* of clients */
#define GAP 3    /* epochs left out: no fewer than a lost state has used */

bool cut, back, dead, heard;
bool owner; byte epoch = 1;  /* in the coordinator's map */
byte outage;                 /* what is left of the coordinator's absence */
byte away;                   /* since node 0 had the coordinator's word, up to GRACE */
byte lease[2];
byte under[2];
byte clients[2];             /* what is left of the leases that each node has given */
byte closed[2];              /* until a node grants afresh */
byte newest;

#define DOWN(v) if :: v > 0 -> v-- :: else fi
#define SERVES(n) (lease[n] > 0 && under[n] > 0)

inline check() {
  assert(!(SERVES(0) && SERVES(1)));
  if :: SERVES(0) -> assert(under[0] >= newest); newest = under[0] :: else fi;
  if :: SERVES(1) -> assert(under[1] >= newest); newest = under[1] :: else fi
}

#ifdef NO_GAP
#define ABOVE (epoch + 1)
#else
#define ABOVE (epoch + GAP + 1)
#endif
#ifdef NO_TERM
#define WAIT 0
#else
#define WAIT TERM
#endif

#define GRANTS(n) \
  :: d_step { SERVES(n) && closed[n] == 0 -> printf("node %d grants\n", n); assert(clients[1 - n] == 0); clients[n] = TERM }

init {
  d_step { under[0] = 1; lease[0] = LEASE; newest = 1 }
  do
  :: d_step { printf("-- time passes\n"); DOWN(lease[0]); DOWN(lease[1]); DOWN(clients[0]); DOWN(clients[1]);
       DOWN(closed[0]); DOWN(closed[1]); DOWN(outage); if :: away < GRACE -> away++ :: else fi; check() }
  GRANTS(0) GRANTS(1)
  :: d_step { !cut && !back -> printf("node 0 is cut off\n"); cut = 1 }
  :: d_step { !dead -> printf("node 1 dies\n"); dead = 1; lease[1] = 0 }
  :: d_step { cut && !back && !dead && lease[0] == 0 && epoch <= GAP -> printf("node 1 takes over, or is restarted\n");
       if :: !owner -> closed[1] = clients[0] :: else fi;
       owner = 1; epoch++; under[1] = epoch; lease[1] = LEASE; check() }
  :: d_step { !back && !dead && owner -> printf("node 1 renews\n"); lease[1] = LEASE; check() }
  :: d_step { cut && !back -> printf("the coordinator is put back\n"); back = 1; owner = 0; epoch = 1; outage = GRACE }
  :: d_step { cut && back -> printf("node 0 is connected again\n"); cut = 0 }
  :: d_step { !cut && back && !dead && under[1] > 0 -> printf("node 0 hears of the lost state\n"); heard = 1 }
  /* Where it has heard, put_back.pml goes on. */
  :: d_step { !cut && outage == 0 && !heard -> printf("node 0 renews\n");
       if
       :: away == GRACE && epoch == 1 -> epoch = ABOVE; under[0] = epoch; closed[0] = WAIT
       :: else
       fi;
       away = 0; lease[0] = LEASE; check() }
  od
}
