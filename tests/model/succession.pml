/* The first owner of a slot has failed. The second fails before it has listed the slot, and the third grants a lock
 * to a stranger as early as the rosters of both allow: never while the client believes that it holds the lock.
 *
 * standby.pml shows that each roster lists what its owner has confirmed. Time as in leases.pml.
 */
#define TERM 2       /* that the first owner has listed */
#define LONG 3       /* the client may ask the second owner for this term */
#define HORIZON 5

byte owner = 2;
bool on_first; bool on_second;       /* the client is on that owner's roster */
bool followed;                       /* the second owner has changed its roster under the third map */
bool believes; byte lease; bool suspended; bool at_second;
byte word;                           /* the map under which the client has said "reclaim complete" */

bool window; bool awaits_first; bool awaits_second; byte first_for; byte second_for;
byte horizon; bool reclaimed; bool stranger;

#define DOWN(v) if :: v > 0 -> v-- :: else fi
#define HOLDS (believes && lease > 0)
#define CHECK assert(!(stranger && (HOLDS || reclaimed)))

#ifdef NO_EARLIER_ROSTER
#define AWAITS_FIRST false
#else
#ifdef NO_ANY_TERM
#define AWAITS_FIRST (awaits_first && first_for > 0)
#else
#define AWAITS_FIRST awaits_first
#endif
#endif
#ifdef NO_NEW_WORD
#define IS_COMPLETE (word >= 2)
#else
#define IS_COMPLETE (word == 3)
#endif
#ifdef NO_UNCHANGED_ROSTER
#define ROSTER_COUNTS true
#else
#define ROSTER_COUNTS (!followed)
#endif
#define IS_AWAITED (!IS_COMPLETE && (AWAITS_FIRST || awaits_second && second_for > 0))

init {
  if
  :: printf("the client holds the lock\n"); on_first = 1; believes = 1; lease = TERM
  :: printf("the client is suspended, and no longer listed\n"); suspended = 1
  :: printf("the client holds nothing\n")
  fi;
  do
  :: d_step { printf("-- time passes\n"); DOWN(lease); DOWN(horizon); DOWN(first_for); DOWN(second_for) }
  :: d_step { believes -> printf("the client lets go\n"); believes = 0; at_second = 0 }

  :: d_step { owner == 2 && !on_second -> printf("the second owner's standbys confirm the client\n"); on_second = 1 }
  :: d_step { owner == 2 && on_second && !HOLDS -> printf("the second owner grants\n");
       believes = 1; at_second = 1; suspended = 0; lease = LONG }
  :: d_step { owner == 2 && HOLDS -> printf("the client reclaims or renews, unconfirmed\n"); at_second = 1; lease = LONG }
#ifdef NO_LISTED_RESUME
  :: d_step { owner == 2 && suspended ->
#else
  :: d_step { owner == 2 && suspended && on_second ->
#endif
       printf("the client resumes\n"); believes = 1; at_second = 1; suspended = 0; lease = LONG }
  :: d_step { owner == 2 && (!HOLDS || at_second) -> printf("the client has reclaimed all at the second owner\n"); word = 2 }

  :: d_step { owner == 2 -> printf("the slot is taken over again\n"); owner = 3; horizon = HORIZON }
  :: d_step { owner == 3 -> printf("the second owner gets other slots, and drops the lock\n"); on_second = 0; followed = 1 }
  :: d_step { owner == 3 && !window && ROSTER_COUNTS -> printf("the third owner goes by its copies\n");
       window = 1; awaits_first = on_first; awaits_second = on_second; first_for = TERM; second_for = LONG }
  :: d_step { owner == 3 && HOLDS && !stranger -> printf("the client reclaims\n"); believes = 0; reclaimed = 1 }
  :: d_step { owner == 3 && !HOLDS -> printf("the client has reclaimed all\n"); word = 3 }
  :: d_step { owner == 3 && !reclaimed && (horizon == 0 || window && !IS_AWAITED) ->
       printf("a stranger is granted the lock\n"); stranger = 1; CHECK }
  od
}
