/* An owner tells a standby of its sessions, and fails. The standby takes the slot over, and grants a lock to a
 * stranger as early as its copy of the roster allows: never while the owner's client believes that it holds it.
 *
 * Time as in leases.pml, which shows that the owner has stopped before the take-over. Updates of the roster and
 * their acknowledgements are lost, late and repeated. The lease ends in the owner's record are numbered.
 */
#define TERM 2
#define HORIZON 3    /* of the owner: another client has a longer lease */
#ifndef VERSIONS
#define VERSIONS 3   /* changes of the roster */
#define RENEWALS 1   /* of the owner's record */
#endif

/* the client's entry */
#define ABSENT 0
#define BUSY 1       /* may hold any lock */
#define LISTED 2     /* may hold this one */

byte record = 1;                     /* at the coordinator */
bool taken;                          /* over */

byte asked = 1; byte written = 1;    /* the owner's record: as last asked for, as last confirmed */
byte entry; byte version; byte confirmed;
byte told;                           /* the record for which the standby's copy was said to be good */
byte kept;                           /* the version that the standby has acknowledged */
bool held;

bool update; byte update_entry; byte update_version; byte update_told;
byte ack;

byte copy_entry; byte copy_version; byte copy_told;
byte seen = 1; bool seen_since;      /* the owner's record as the standby has read it; since the take-over */
bool window; byte awaited; byte awaited_for;
byte horizon; bool reclaimed; bool complete; bool stranger;

bool asking; bool answer;            /* the client's acquire is under way; its grant is */
bool believes; byte lease;           /* by the owner's lease */

#define DOWN(v) if :: v > 0 -> v-- :: else fi
#define RAISE(v, to) if :: (to) > v -> v = (to) :: else fi
#define CHECK assert(!(stranger && (believes && lease > 0 || reclaimed)))

#ifdef NO_CONFIRMATION
#define MAY_GRANT (entry == BUSY)
#else
#define MAY_GRANT (entry == BUSY && confirmed == version)
#endif
#ifdef NO_WRITTEN_RECORD  /* it is enough to have asked for a later record */
#define WAITS_FOR_STANDBY (told >= asked)
#else
#define WAITS_FOR_STANDBY (told >= written)
#endif
#ifdef NO_RECORD_CHECK
#define COPY_IS_GOOD (copy_told > 0)
#else
#ifdef NO_FRESH_RECORD
#define COPY_IS_GOOD (seen <= copy_told)
#else
#define COPY_IS_GOOD (seen_since && seen <= copy_told)
#endif
#endif
#ifdef NO_ABANDONING
#define HAS_RECLAIMED_ALL (!believes)
#else
#define HAS_RECLAIMED_ALL (!believes && !asking)
#endif

init {
  do
  :: d_step { printf("-- time passes\n"); DOWN(lease); DOWN(horizon); DOWN(awaited_for) }

  :: d_step { !taken && !asking && !believes && !held -> printf("the client asks\n"); asking = 1 }
  :: d_step { !taken && asking && entry != BUSY && version < VERSIONS -> printf("its session is listed as busy\n");
       entry = BUSY; version++ }
  :: d_step { !taken && asking && !held && MAY_GRANT -> printf("the owner grants\n"); held = 1; answer = 1; lease = TERM }
  :: d_step { answer -> printf("the grant arrives\n"); believes = asking; answer = 0; asking = 0; CHECK }
  :: d_step { !taken && held && lease > 0 -> printf("the client renews\n"); lease = TERM }
  :: d_step { believes -> printf("the client lets go\n"); believes = 0 }
  :: d_step { !taken && held && (lease == 0 || !believes && !answer) -> printf("the lock is free at the owner\n");
       held = 0; lease = 0; believes = 0; answer = 0 }
  :: d_step { !taken && entry != ABSENT && !asking && version < VERSIONS -> printf("the session is quiet\n");
#ifdef NO_LOCKS_LISTED
       entry = ABSENT;
#else
       entry = (held -> LISTED : ABSENT);
#endif
       version++ }

  :: d_step { !taken && asked <= RENEWALS -> printf("the owner asks for a later record\n"); asked++ }
  :: d_step { !taken && record < asked -> printf("it is applied\n"); record++ }
  :: d_step { written < record -> printf("the owner hears of that\n"); written = record }
  :: d_step { !taken -> printf("the owner sends its roster, good for its latest record\n");
       told = asked; update = 1; update_entry = entry; update_version = version; update_told = told }
  :: d_step { !taken -> printf("the owner sends its roster to a standby that is late\n");
       update = 1; update_entry = entry; update_version = version; update_told = told }
  :: d_step { update && update_version >= copy_version -> printf("the standby takes it\n");
       copy_entry = update_entry; copy_version = update_version; RAISE(copy_told, update_told); ack = copy_version }
  :: d_step { ack > kept -> printf("the acknowledgement arrives\n"); kept = ack }
  :: d_step { confirmed < version && (kept == version || !WAITS_FOR_STANDBY) -> printf("the roster is confirmed\n");
       confirmed = version }

  :: d_step { !taken -> printf("the owner has failed; the slot is taken over\n"); taken = 1; horizon = HORIZON }
  :: d_step { printf("the standby reads the owner's record\n"); seen = record; seen_since = taken }
  :: d_step { taken && !window && COPY_IS_GOOD -> printf("the standby goes by its copy\n");
       window = 1; awaited = copy_entry;
#ifdef NO_TERM_LISTED
       awaited_for = TERM - 1
#else
       awaited_for = TERM
#endif
     }
  :: d_step { taken && believes && lease > 0 && !stranger -> printf("the client reclaims\n"); believes = 0; reclaimed = 1 }
  :: d_step { taken && asking -> printf("the client abandons its acquire\n"); asking = 0 }
  :: d_step { taken && HAS_RECLAIMED_ALL -> printf("the client has reclaimed all\n"); complete = 1 }
  :: d_step { taken && !reclaimed && (horizon == 0 || window && (awaited == ABSENT || complete || awaited_for == 0)) ->
       printf("a stranger is granted the lock\n"); stranger = 1; CHECK }
  od
}
