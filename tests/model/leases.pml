/* One slot, three nodes, one coordinator: no two nodes serve the slot at one instant.
 *
 * An instant is kept as the time that is left until it, 0 where it has passed. So the states are finite
 * in number though time is not, and a search that completes holds for ever. A node may stand still for
 * as long as it likes: nothing forces a step but the passing of time. Answers come late or never, swaps
 * are applied at any time while what they are bound to stands.
 *
 * docs/ownership.md maps each guard, -DNO_..., to its place in the code.
 */
#define N 3
#define LEASE 2
#ifndef QUIET  /* by how much standing outlasts the written lease */
#define QUIET 1
#endif
#ifndef GRACE_A  /* cluster.grace_ms of each node */
#define GRACE_A 3
#endif
#ifndef GRACE_B
#define GRACE_B GRACE_A
#endif
#define GRACE(n) ((n) == 0 -> GRACE_A : GRACE_B)
#define GRACE_MAX (GRACE_A > GRACE_B -> GRACE_A : GRACE_B)
#define OF(n, m) ((n) * N + (m))

/* at the coordinator */
byte owner;
byte record[N];             /* the standing that each record tells; its lease ends QUIET before */

/* at each node */
bool member[N];
bool lapsed[N];
bool mine[N];               /* its map gives it the slot */
byte written[N];            /* the same, confirmed */
byte carried[N];            /* until when promises carry it without the coordinator's word */
byte settling[N];           /* it has come back, and takes nothing over yet */
bool left_out[9];           /* OF(n, m): n does not ask m, whose standing it saw ended */
byte promised_by[9];        /* OF(n, m): by m to n */
byte promised_to[9];        /* OF(n, m): by n to m */

/* the answer to a renewal is on its way */
bool answer[N]; byte answer_lease[N]; byte answer_carried[N]; bool answer_out[9];
/* OF(n, m): m has taken over from n, which does not know it yet. So m knows a newer map than n, or its swap is open. */
bool took_from[9];
/* a take-over from the owner may be applied: 1, its node knows of it; 2, that node has died since */
byte swap[N];

hidden byte i, k, least, end_a, end_b, end_c;

#define KNOWS_MAP(n) (mine[n] == (owner == n))
#define DOWN(v) if :: v > 0 -> v-- :: else fi
#define RAISE(v, to) if :: (to) > v -> v = (to) :: else fi
#define SAY(what, n) printf(what, n)
#define ROW(what, n) what[OF(n, 0)] = 0; what[OF(n, 1)] = 0; what[OF(n, 2)] = 0

inline lease_end(n, out) {
  least = carried[n];
  for (k : 0 .. N - 1) {
    if
    :: k != n && !left_out[OF(n, k)] && promised_by[OF(n, k)] < least -> least = promised_by[OF(n, k)]
    :: else
    fi
  }
#ifdef NO_CARRY_END
  least = 99;
  for (k : 0 .. N - 1) {
    if
    :: k != n && !left_out[OF(n, k)] && promised_by[OF(n, k)] < least -> least = promised_by[OF(n, k)]
    :: else
    fi
  }
#endif
  out = (written[n] > least + QUIET -> written[n] - QUIET : least);
  least = 0; k = 0
}

inline check_lapse(n, end) {
  if
  :: member[n] && !lapsed[n] ->
     lease_end(n, end);
     if
     :: end == 0 && carried[n] == 0 -> lapsed[n] = 1; ROW(promised_by, n); ROW(left_out, n)
     :: else
     fi
  :: else
  fi;
  if :: written[n] == 0 -> settling[n] = 0 :: else fi   /* of no use: only who has standing takes over */
}

#define SERVES(n, end) (member[n] && !lapsed[n] && mine[n] && end > 0)
inline check() {
  lease_end(0, end_a); lease_end(1, end_b); lease_end(2, end_c);
  assert(SERVES(0, end_a) + SERVES(1, end_b) + SERVES(2, end_c) <= 1);
  end_a = 0; end_b = 0; end_c = 0
}

inline forget_answer(n) { answer[n] = 0; answer_lease[n] = 0; answer_carried[n] = 0; ROW(answer_out, n) }
inline new_owner(n) { owner = n; ROW(took_from, owner); swap[0] = 0; swap[1] = 0; swap[2] = 0 }

inline time_passes() {
  for (i : 0 .. N - 1) {
    DOWN(record[i]); DOWN(written[i]); DOWN(carried[i]); DOWN(settling[i]);
    DOWN(answer_lease[i]); DOWN(answer_carried[i])
  }
  for (i : 0 .. 8) { DOWN(promised_by[i]); DOWN(promised_to[i]) }
  i = 0;
  if :: answer[0] && answer_lease[0] == 0 && answer_carried[0] == 0 -> forget_answer(0) :: else fi;
  if :: answer[1] && answer_lease[1] == 0 && answer_carried[1] == 0 -> forget_answer(1) :: else fi;
  if :: answer[2] && answer_lease[2] == 0 && answer_carried[2] == 0 -> forget_answer(2) :: else fi;
  check_lapse(0, end_a); check_lapse(1, end_b); check_lapse(2, end_c)
}

/* At the coordinator. The answer reads all records. */
inline write_record(n) {
  record[n] = LEASE + QUIET;
  answer[n] = 1; answer_lease[n] = LEASE + QUIET; answer_carried[n] = GRACE(n);
#ifdef NO_LEAVING_OUT
  for (i : 0 .. N - 1) { answer_out[OF(n, i)] = (i != n) }
#elif defined(NO_STANDING)
  for (i : 0 .. N - 1) { answer_out[OF(n, i)] = (i != n && record[i] <= QUIET) }
#else
  for (i : 0 .. N - 1) { answer_out[OF(n, i)] = (i != n && record[i] == 0) }
#endif
  i = 0;
#ifndef NO_RECORD_CONDITION
  if :: owner == n -> swap[0] = 0; swap[1] = 0; swap[2] = 0 :: else fi
#endif
}
inline hear_answer(n) {
  member[n] = 1;
  if :: written[n] == 0 -> settling[n] = GRACE_MAX :: else fi;
  lapsed[n] = 0;
  RAISE(written[n], answer_lease[n]); RAISE(carried[n], answer_carried[n]);
  for (i : 0 .. N - 1) { left_out[OF(n, i)] = answer_out[OF(n, i)] }
  i = 0;
  forget_answer(n);
  check_lapse(n, end_a); end_a = 0
}

#ifdef NO_MAP_CONDITION
#define BOUND_TO_MAP(n) 1
#else
#define BOUND_TO_MAP(n) KNOWS_MAP(n)
#endif
#ifdef NO_OPEN_SWAP
#define MAY_PROMISE(b, a) 1
#else
#define MAY_PROMISE(b, a) (!(swap[b] == 1 && owner == a))
#endif
#ifdef NO_RECORD
#define RECORD_OVER 1
#else
#define RECORD_OVER (record[owner] <= QUIET)
#endif
#ifdef NO_PROMISE
#define PROMISE_OVER(n) 1
#else
#define PROMISE_OVER(n) (promised_to[OF(n, owner)] == 0)
#endif
#ifdef NO_SETTLING
#define SETTLED(n) 1
#else
#define SETTLED(n) (settling[n] == 0)
#endif
#ifdef NO_WRITTEN
#define WRITTEN(n) 1
#else
#define WRITTEN(n) (written[n] > 0)
#endif

/* Who neither owns the slot nor thinks so hears its answers at once, and asks nobody. */
#define CONCERNED(n) (mine[n] || owner == n)

#define TAKEN_BY(n) if :: mine[owner] -> took_from[OF(owner, n)] = 1 :: else fi

#define NODE(n) \
  :: d_step { member[n] && !answer[n] && BOUND_TO_MAP(n) -> SAY("node %d renews its record\n", n); write_record(n); \
       if :: !CONCERNED(n) -> hear_answer(n) :: else fi; check() } \
  :: d_step { answer[n] -> SAY("node %d hears of its renewal\n", n); hear_answer(n); check() } \
  :: d_step { answer[n] -> SAY("node %d: the answer is lost\n", n); forget_answer(n) } \
  :: d_step { !member[n] && !answer[n] && record[n] == 0 -> \
       SAY("node %d joins\n", n); swap[n] = 0; if :: owner == n -> new_owner(n) :: else fi; mine[n] = (owner == n); write_record(n) } \
  :: d_step { member[n] && !KNOWS_MAP(n) -> SAY("node %d learns of the map\n", n); ROW(took_from, n); mine[n] = (owner == n); check() } \
  :: d_step { member[n] && !lapsed[n] && KNOWS_MAP(n) && owner != n && swap[n] != 1 && WRITTEN(n) && \
       SETTLED(n) && RECORD_OVER && PROMISE_OVER(n) -> SAY("node %d asks to take over\n", n); swap[n] = 1 } \
  :: d_step { swap[n] != 0 -> SAY("the take-over by node %d is applied\n", n); TAKEN_BY(n); new_owner((owner + 1) % N); check() } \
  :: d_step { swap[n] != 0 -> SAY("the take-over by node %d is applied, to the third\n", n); TAKEN_BY(n); new_owner((owner + 2) % N); check() } \
  LOST(n) \
  DEATH(n)

#ifdef LOST_CLOCKS  /* the clock is LOST for a moment */
#define LOST(n) \
  :: d_step { member[n] && !lapsed[n] && CONCERNED(n) -> lapsed[n] = 1; carried[n] = 0; \
       ROW(promised_by, n); ROW(left_out, n) }
#else
#define LOST(n)
#endif
#ifdef DEATHS
#define DEATH(n) \
  :: d_step { member[n] -> SAY("node %d dies\n", n); member[n] = 0; lapsed[n] = 0; mine[n] = 0; written[n] = 0; carried[n] = 0; \
       settling[n] = 0; ROW(took_from, n); ROW(promised_by, n); ROW(promised_to, n); ROW(left_out, n); forget_answer(n); \
       if :: swap[n] == 1 -> swap[n] = 2 :: else fi }
#else
#define DEATH(n)
#endif

/* In a gap of a's lease, a promise counts only if b knows no newer map than a. */
#define IN_FORCE(a) (written[a] > QUIET || (carried[a] > 0 && COVERED(a, (a + 1) % N) && COVERED(a, (a + 2) % N)))
#define COVERED(a, b) (left_out[OF(a, b)] || promised_by[OF(a, b)] > 0)
#ifdef NO_SAME_MAP
#define COUNTS(b, a) 1
#else
#define COUNTS(b, a) (IN_FORCE(a) || !took_from[OF(a, b)])
#endif

/* b promises a that it will not take over from it for `term`, and a hears that */
#define PROMISE_FOR(term, b, a) \
  :: d_step { member[a] && !lapsed[a] && CONCERNED(a) && member[b] && MAY_PROMISE(b, a) && COUNTS(b, a) && \
       promised_by[OF(a, b)] < term -> \
       SAY("node %d hears a promise\n", a); RAISE(promised_to[OF(b, a)], term); promised_by[OF(a, b)] = term; check() }
#define PROMISE(b, a) PROMISE_FOR(LEASE, b, a)

init {
  d_step {
    mine[0] = 1;
    for (i : 0 .. N - 1) { record[i] = LEASE + QUIET; written[i] = LEASE + QUIET; carried[i] = GRACE(i); member[i] = 1 }
    i = 0
  }
  do
  :: d_step { printf("-- time passes\n"); time_passes(); end_a = 0; end_b = 0; end_c = 0; check() }
  NODE(0) NODE(1) NODE(2)
  PROMISE(1, 0) PROMISE(2, 0) PROMISE(0, 1) PROMISE(2, 1) PROMISE(0, 2) PROMISE(1, 2)
#ifdef LEAD  /* node 2 is no watcher of node 0, so its promises may be longer by this time */
  PROMISE_FOR((LEASE + LEAD), 2, 0)
#endif
  od
}
