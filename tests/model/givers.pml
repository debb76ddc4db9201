/* A giver has handed a slot over, and lives on. The receiver fails, and the third owner grants a lock to a stranger
 * as early as its copies of both rosters allow: never while the giver's client believes that it holds the lock.
 *
 * The giver drops the lock from its roster once it knows of the new map. The receiver lists the hold under a
 * stand-in, which does not know the client's life. standby.pml and succession.pml show the other rules.
 */
#define TERM 2
#define HORIZON 4

#define SERVES 0
#define FROZEN 1
#define GIVEN 2

byte giver = SERVES;
bool on_giver;                       /* the client is on the giver's roster */
bool left_behind;                    /* the giver has stopped waiting for the third node; its updates and record say so */
bool copy; bool copy_changed;        /* the third node's copy lists the client; it is from after the new map */
bool earlier;                        /* the copy as it was before that map */

bool on_receiver; bool stand_in; bool listed;
bool believes; byte lease;

bool taken; bool window; bool awaited; bool complete;
byte horizon; bool reclaimed; bool stranger;

#define DOWN(v) if :: v > 0 -> v-- :: else fi
#define HOLDS (believes && lease > 0)
#define CHECK assert(!(stranger && (HOLDS || reclaimed)))

#ifdef NO_EARLIER_COPY
#define GIVER_LISTS copy
#else
#define GIVER_LISTS (copy_changed -> earlier : copy)
#endif
#ifdef NO_AWAITED_FROM
#define GIVER_IS_KNOWN true
#else
#define GIVER_IS_KNOWN (!left_behind)
#endif
#ifdef NO_STAND_IN
#define AWAITS_STAND_IN (stand_in && GIVER_IS_KNOWN && GIVER_LISTS)
#else
#define AWAITS_STAND_IN (stand_in && (!GIVER_IS_KNOWN || GIVER_LISTS))
#endif

init {
  do
  :: d_step { printf("-- time passes\n"); DOWN(lease); DOWN(horizon) }
  :: d_step { believes -> printf("the client lets go\n"); believes = 0 }

  :: d_step { giver == SERVES -> printf("the giver lists the client\n"); on_giver = 1 }
  :: d_step { giver == SERVES && on_giver && (copy || left_behind) -> printf("the giver grants or renews\n");
       believes = 1; lease = TERM }
  :: d_step { printf("the giver stops waiting for the third node\n"); left_behind = 1 }
  :: d_step { giver == SERVES -> printf("the giver stops serving, and sends its holders\n"); giver = FROZEN; stand_in = HOLDS }
  :: d_step { giver == FROZEN -> printf("the giver swaps the map, and drops the lock\n"); giver = GIVEN; on_giver = 0 }
  :: d_step { printf("the third node updates its copy\n");
       if :: giver == GIVEN && !copy_changed -> earlier = copy; copy_changed = 1 :: else fi; copy = on_giver }

  :: d_step { giver == GIVEN && !taken && HOLDS -> printf("the client reclaims or renews at the receiver\n");
       on_receiver = listed; stand_in = 0; lease = TERM }
  :: d_step { giver == GIVEN && !taken && !listed -> printf("the receiver lists the slot\n");
       listed = 1; on_receiver = HOLDS && !stand_in }

  :: d_step { giver == GIVEN && !taken -> printf("the slot is taken over\n"); taken = 1; horizon = HORIZON }
  :: d_step { taken && !window && listed -> printf("the third owner goes by the receiver's roster\n");
       window = 1; awaited = on_receiver || AWAITS_STAND_IN }
  :: d_step { taken && !window && !listed && GIVER_IS_KNOWN -> printf("the third owner goes by both rosters\n");
       window = 1; awaited = GIVER_LISTS }
  :: d_step { taken && HOLDS && !stranger -> printf("the client reclaims\n"); believes = 0; reclaimed = 1 }
  :: d_step { taken && !HOLDS -> printf("the client has reclaimed all\n"); complete = 1 }
  :: d_step { taken && !reclaimed && (horizon == 0 || window && (!awaited || complete)) ->
       printf("a stranger is granted the lock\n"); stranger = 1; CHECK }
  od
}
