/* An owner goes on without the coordinator, and a node that it does not ask wants to take over. No two serve
 * the slot, and the taker grants nothing fresh under a lease of the owner.
 *
 * Of three nodes, the taker has come back since the owner's last renewal. The owner asks the third node, the
 * peer, unless that had no standing then. The peer may restart. A statement of the peer or of the owner
 * is enough, and may arrive at any later time. The taker stands for a replacement of the owner and for a node
 * after a restore, too.
 *
 * Time as in leases.pml.
 */
#define LEASE 1
#define GRACE 2
#define TERM 6     /* the longest that a client asks for */

/* at the coordinator */
byte record;            /* what is left of its lease, and GRACE */
byte record_horizon;    /* what is left of its horizon, and GRACE */
bool taken;

/* at the owner */
bool asks_peer = 1;
bool lapsed;
byte carried;           /* until GRACE after the last confirmation */
byte promised;
byte horizon;
byte horizon_cap;       /* GRACE past the horizon that was written or vouched for */
bool answer; byte answer_carried; byte answer_cap;   /* a vouch is on its way */

/* at the peer */
byte unclear;           /* until GRACE after it last vouched */
byte vouched_cap;       /* GRACE past the horizon that it has vouched for */

/* at the taker */
bool clear; byte clear_cap;   /* a statement that counts */

#define DOWN(v) if :: v > 0 -> v-- :: else fi
#define RAISE(v, to) if :: (to) > v -> v = (to) :: else fi
#define LEAST(a, b) ((a) < (b) -> (a) : (b))
#define MOST(a, b) ((a) > (b) -> (a) : (b))
#define SERVES (!lapsed && carried > 0 && (promised > 0 || !asks_peer))

#ifdef NO_LAPSE         /* a vouch restores a lease that has lapsed */
#define MAY_ASK 1
#else
#define MAY_ASK (!lapsed)
#endif
#ifdef NO_MAJORITY      /* the owner needs only those that it asks, however few */
#define ALONE (!asks_peer)
#else
#define ALONE 0
#endif
#ifdef NO_STATEMENT
#define MAY_TAKE 1
#else
#define MAY_TAKE clear
#endif
#ifdef NO_SINCE         /* a statement counts although the written lease was not over when it was made */
#define COUNTS (unclear == 0)
#else
#define COUNTS (unclear == 0 && record == 0)
#endif
#ifdef NO_OWN_LEASE     /* the owner is clear because it has vouched for no other node */
#define OWNER_COUNTS (record == 0)
#else
#define OWNER_COUNTS (carried == 0 && record == 0)
#endif
#ifdef NO_OWN_HORIZON
#define OWNER_CAP 0
#else
#define OWNER_CAP horizon
#endif
#ifdef NO_VOUCHED_HORIZON
#define CLOSED record_horizon
#else
#define CLOSED MOST(record_horizon, clear_cap)
#endif

inline renew(term) {
  record = LEASE + GRACE; RAISE(record_horizon, MOST(term, horizon) + GRACE);
  lapsed = 0; carried = GRACE; RAISE(horizon_cap, record_horizon);
  /* The take-over is bound to the record, and the taker judges a new record anew. */
  clear = 0; clear_cap = 0
}

#define WANTS(term) \
  :: d_step { !taken -> printf("the owner renews, and asks the peer\n"); asks_peer = 1; renew(term) } \
  :: d_step { !taken -> printf("the owner renews, and leaves the peer out\n"); asks_peer = 0; renew(term) } \
  :: d_step { SERVES -> printf("the owner grants\n"); RAISE(horizon, LEAST(term, horizon_cap)) } \
  :: d_step { MAY_ASK && asks_peer && !answer -> printf("the peer vouches\n"); \
       unclear = GRACE; RAISE(vouched_cap, term + GRACE); answer = 1; answer_carried = GRACE; answer_cap = vouched_cap }

init {
  d_step { renew(1) }
  do
  :: d_step { printf("-- time passes\n");
       DOWN(record); DOWN(record_horizon); DOWN(carried); DOWN(promised); DOWN(horizon); DOWN(horizon_cap);
       DOWN(answer_carried); DOWN(answer_cap); DOWN(unclear); DOWN(vouched_cap); DOWN(clear_cap);
       if :: carried == 0 -> lapsed = 1; promised = 0 :: else fi;
       if :: !MAY_ASK -> answer = 0; answer_carried = 0; answer_cap = 0 :: else fi }
  WANTS(1) WANTS(TERM)
  :: d_step { !lapsed -> printf("the peer promises\n"); promised = LEASE }
  :: d_step { answer -> printf("the owner hears the vouch\n");
       if :: answer_carried > 0 -> lapsed = 0 :: else fi;
       RAISE(carried, answer_carried); RAISE(horizon_cap, answer_cap); answer = 0; answer_carried = 0; answer_cap = 0 }
  :: d_step { answer -> printf("the vouch is lost\n"); answer = 0; answer_carried = 0; answer_cap = 0 }
  :: d_step { !lapsed && ALONE -> printf("the owner confirms itself\n"); carried = GRACE }
#ifdef NO_DISK
  :: d_step { printf("the peer restarts\n"); unclear = 0; vouched_cap = 0 }
#else
  :: d_step { printf("the peer restarts\n"); unclear = GRACE }
#endif
  :: d_step { COUNTS && !clear -> printf("the peer states that it is clear\n"); clear = 1; clear_cap = vouched_cap }
  :: d_step { OWNER_COUNTS && !clear -> printf("the owner states that it is clear\n"); clear = 1; clear_cap = OWNER_CAP }
  :: d_step { !taken && record == 0 && MAY_TAKE -> printf("the slot is taken over\n"); taken = 1; assert(CLOSED >= horizon) }
  :: d_step { taken -> assert(!SERVES) }
  od
}
