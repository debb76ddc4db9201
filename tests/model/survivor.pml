/* Of two nodes, B has died and A owns the slot. A goes on by itself after an absence from the coordinator, without
 * a gap of epochs. B may come back and die at any time, and the coordinator may be put back once. Epochs rise.
 *
 * Leases are left to leases.pml: B takes over only while A is away.
 */
#define WRITES 4

typedef Store { byte writes; bool says_last; bool b_stands; bool b_owns };
Store now_at, saved;         /* the coordinator's, and a snapshot */
bool has_snapshot, was_put_back;

byte a_knows;                /* the number of writes that A has seen confirmed */
bool a_sees_b;
bool a_confirmed_last;       /* its last confirmed record says "last of two" */
bool a_sent_other;           /* a record sent since then does not */
bool a_away, a_stopped;
bool b_lives;
bool b_has_served;           /* under a higher epoch than A's */

#define COPY(to, from) to.writes = from.writes; to.says_last = from.says_last; \
  to.b_stands = from.b_stands; to.b_owns = from.b_owns
#define A_WRITES (!a_away && !a_stopped && !now_at.b_owns && now_at.writes < WRITES && now_at.writes >= a_knows)
#ifdef NO_SPARING
#define IS_SPARED 0
#else
#define IS_SPARED now_at.says_last
#endif
#ifdef NO_UNANSWERED
#define HAD_NO_RIVAL a_confirmed_last
#else
#define HAD_NO_RIVAL (a_confirmed_last && !a_sent_other)
#endif

init {
  do
  :: d_step { A_WRITES -> printf("A renews\n");
       now_at.writes++; now_at.says_last = !a_sees_b;
       a_knows = now_at.writes; a_confirmed_last = now_at.says_last; a_sent_other = 0; a_sees_b = now_at.b_stands }
  :: d_step { A_WRITES -> printf("A renews, gets no answer, and is away\n");
       now_at.writes++; now_at.says_last = !a_sees_b; a_sent_other = a_sent_other || a_sees_b; a_away = 1 }
  :: d_step { !a_away -> printf("A is away\n"); a_away = 1 }
  :: d_step { !b_lives -> printf("B starts\n"); b_lives = 1; now_at.b_stands = 1 }
  :: d_step { b_lives -> printf("B dies\n"); b_lives = 0; now_at.b_stands = 0 }
  :: d_step { b_lives && a_away && !IS_SPARED -> printf("B takes over\n"); now_at.b_owns = 1; b_has_served = 1 }
  :: d_step { !has_snapshot -> printf("a snapshot is taken\n"); has_snapshot = 1; COPY(saved, now_at) }
  :: d_step { has_snapshot && !was_put_back -> printf("the coordinator is put back\n");
       was_put_back = 1; a_away = 1; COPY(now_at, saved) }
  /* If A sees a restore or a take-over, or may have had a rival, put_back.pml and unheard.pml go on. */
  :: d_step { a_away && !a_stopped -> printf("A is back\n");
       if
       :: now_at.writes >= a_knows && !now_at.b_owns && HAD_NO_RIVAL -> assert(!b_has_served); a_away = 0
       :: else -> a_stopped = 1
       fi }
  od
}
