/* A holder whose lease has run out may resume its hold. The owner stores a record of the hold, and deletes it before it
 * grants the lock to another client. Owners die, writes are lost with them, the store is restored, and a reclaim
 * arrives late. The holder never works after another client has had the lock, nor without a lease at the owner.
 *
 * Leases are left to leases.pml: the holder stops before the owner ends its session, and a new owner grants nothing
 * while an earlier lease may run.
 */
mtype = { works, suspended, lost, in_session, waits, gone };

mtype holder = works;
mtype hold = in_session;      /* at the owner */
bool has_record;              /* at the owner; it proves that the hold has never ended */
bool yields;
bool is_forced;               /* an operator has ended the hold at this owner */
bool is_doubtful;             /* the hold was reclaimed by its ticket alone */
bool is_loaded = 1;
bool takes_tickets;           /* leases of the former owner may run */
bool is_stored, was_stored;
bool is_past_gap;             /* the stored record is from before a gap of epochs */
bool reclaim_in_flight, resume_in_flight;   /* the latter in a session that the holder has left */
bool in_left_session;
bool was_granted;             /* to another client */

#ifdef NO_STORED_END
#define END_IS_STORED 1
#else
#define END_IS_STORED (!is_stored)
#endif
#ifdef NO_PROOF
#define PROVES (has_record || takes_tickets)
#else
#define PROVES (has_record && !is_forced)
#endif
#ifdef NO_FORCED_WAIT
#define FORCED_HOLD gone
#else
#define FORCED_HOLD waits
#endif
#ifdef NO_LOADING
#define HAS_LOADED 1
#else
#define HAS_LOADED is_loaded
#endif
#ifdef NO_DEADLINE
#define TIME_IS_OVER (holder != works)
#else
#define TIME_IS_OVER (holder == lost)
#endif
#ifdef NO_DOUBT
#define MAY_RECORD 1
#else
/* A holder that has not had its answer in time is lost after one period. */
#define MAY_RECORD (!is_doubtful || holder != suspended)
#endif
#ifdef NO_GAP
#define IS_VALID is_stored
#else
#define IS_VALID (is_stored && !is_past_gap)
#endif
#ifdef NO_SESSION_ORDER
#define MAY_TAKE 1
#else
#define MAY_TAKE (hold != in_session)
#endif

inline change_owner() {
  hold = gone; has_record = 0; yields = 0; is_forced = 0; is_doubtful = 0; is_loaded = 0; takes_tickets = 1;
  resume_in_flight = 0; in_left_session = 0
}

init {
  do
  :: d_step { holder == works -> printf("the holder's lease runs out\n"); assert(!was_granted); holder = suspended }
  :: d_step { holder == suspended -> printf("its time to resume is over\n"); holder = lost }
  :: d_step { holder == works -> printf("it sends a reclaim\n"); reclaim_in_flight = 1 }
  :: d_step { holder == suspended -> printf("it asks to resume, and leaves that session\n"); resume_in_flight = 1 }
  :: d_step { holder == suspended && PROVES -> printf("it resumes\n");
       holder = works; hold = in_session; yields = 0; in_left_session = 0 }
  :: d_step { resume_in_flight && has_record && !is_forced && MAY_TAKE -> printf("the request of the left session arrives\n");
       resume_in_flight = 0; hold = in_session; yields = 0; in_left_session = 1 }
  :: d_step { reclaim_in_flight && takes_tickets && hold == gone -> printf("the reclaim arrives\n");
       reclaim_in_flight = 0; hold = in_session; is_doubtful = 1 }

  :: d_step { hold == in_session && is_loaded && MAY_RECORD -> printf("the owner records the hold\n"); has_record = 1 }
  :: d_step { is_loaded -> printf("a write is stored\n");
       is_stored = (has_record && !yields); was_stored = (was_stored || is_stored); is_past_gap = 0 }
  :: d_step { hold == in_session && (holder != works || in_left_session) -> printf("the session expires\n");
       hold = (has_record -> waits : gone); in_left_session = 0 }
  :: d_step { hold == waits && !takes_tickets -> printf("a waiter wants the lock\n"); yields = 1 }
  :: d_step { hold == waits && (yields && END_IS_STORED || TIME_IS_OVER) -> printf("the hold ends\n");
       hold = gone; has_record = 0; yields = 0; is_forced = 0 }
  :: d_step { hold != gone && has_record && holder != works && !takes_tickets -> printf("an operator ends the hold\n");
       hold = FORCED_HOLD; yields = 1; is_forced = 1; in_left_session = 0 }
  :: d_step { hold == gone && HAS_LOADED && !takes_tickets -> printf("another client takes and frees the lock\n");
       was_granted = 1 }

  :: d_step { printf("the owner dies, and another takes over\n"); change_owner() }
  :: d_step { printf("the store is restored\n"); change_owner(); is_stored = was_stored; is_past_gap = 1 }
  :: d_step { !is_loaded -> printf("the owner loads the records\n");
       is_loaded = 1; has_record = IS_VALID; hold = (has_record && hold == gone -> waits : hold) }
  :: d_step { holder != works || hold == in_session -> printf("the earlier leases are over\n"); takes_tickets = 0 }
  od
}
