/* A slot is handed over with its holders. The next owner grants a lock to a stranger at once, or when the lease that
 * came with it is over: never while the former owner's client believes that it holds it.
 *
 * Time as in leases.pml; moves.pml has the swap of the map. The former owner keeps other slots, and so goes on
 * renewing the client's session. The next owner may restart at any time, and forgets what has arrived.
 */
#define TERM 2
#define MOVE 3       /* a holder is handed over for so long at least */
#define HORIZON 4

bool stopped; bool swapped;
bool knows_swap;                     /* the former owner */
bool held;                           /* at the former owner */
bool sent; bool sent_held; byte sent_end;
byte horizon;

bool arrived; bool stand_in; byte stand_in_end;
bool reclaimed; bool stranger;

bool believes; byte lease; bool knows_map;

#define DOWN(v) if :: v > 0 -> v-- :: else fi
#define RAISE(v, to) if :: (to) > v -> v = (to) :: else fi
#define LESS(a, b) ((a) < (b) -> (a) : (b))
#define CHECK assert(!(stranger && (believes && lease > 0 || reclaimed)))

#ifdef NO_STOPPING
#define SERVES (!swapped)
#else
#define SERVES (!stopped)
#endif
#ifdef NO_ARRIVAL  /* the map's word is taken for it */
#define KNOWS_HOLDERS 1
#else
#define KNOWS_HOLDERS arrived
#endif

init {
  do
  :: d_step { printf("-- time passes\n"); DOWN(lease); DOWN(sent_end); DOWN(stand_in_end); DOWN(horizon) }

  :: d_step { SERVES && !held -> printf("the former owner grants\n"); held = 1; believes = 1; lease = TERM }
  :: d_step { believes -> printf("the client releases\n"); believes = 0; if :: SERVES -> held = 0 :: else fi }
  :: d_step { believes && lease > 0 && !knows_swap && !knows_map -> printf("the client renews under the old map\n");
       if
       :: !sent -> lease = TERM
#ifdef NO_RENEWAL_CAP
       :: sent -> RAISE(lease, (swapped -> LESS(TERM, horizon) : TERM))
#else
       :: sent -> RAISE(lease, LESS(TERM, sent_end))
#endif
       fi; CHECK }
#ifdef NO_HOLDING_BACK
  :: d_step { believes && lease > 0 && knows_swap && !knows_map -> printf("the client renews under a map that it lacks\n");
       lease = TERM; CHECK }
#endif
#ifdef NO_DETACHING
  :: d_step { believes && lease > 0 && knows_swap && knows_map -> printf("the client renews its other locks\n");
       lease = TERM; CHECK }
#endif

  :: d_step { !stopped -> printf("the former owner stops, and sends its holders\n");
       stopped = 1; sent = 1; sent_held = held; sent_end = MOVE }
  :: d_step { sent && !arrived && !swapped -> printf("they arrive\n");
       arrived = 1; stand_in = sent_held; stand_in_end = sent_end }
  :: d_step { arrived && !swapped -> printf("the next owner restarts\n"); arrived = 0; stand_in = 0; stand_in_end = 0 }
  :: d_step { sent && !swapped -> printf("the map is swapped\n"); swapped = 1; horizon = HORIZON }
  :: d_step { swapped && !knows_swap -> printf("the former owner hears of that\n"); knows_swap = 1 }
  :: d_step { swapped && !knows_map -> printf("the client reads the map\n"); knows_map = 1 }

  :: d_step { knows_map && believes && lease > 0 && !stranger -> printf("the client reclaims\n");
       believes = 0; stand_in = 0; reclaimed = 1 }
  :: d_step { swapped && !reclaimed && (horizon == 0 || KNOWS_HOLDERS && (!stand_in || stand_in_end == 0)) ->
       printf("a stranger is granted the lock\n"); stranger = 1; CHECK }
  od
}
