/* Two nodes follow one time source, which steps. Each clock follows at its own moment, also while its node is down.
 * The writer states a deadline. The reader must wait it out, and must not wait longer than the term from its arrival.
 *
 * `off` is how far a clock is ahead of the true time. `ahead` and `behind` are what a node remembers of its steps:
 * how far its clock now is from the slowest and from the fastest time that it has shown.
 */
#define TERM 3
#define OFF_MAX 4
#define WRITER 0
#define READER 1

short source;
short off[2], ahead[2], behind[2];

short left;              /* of the writer's lease, in true time */
short stated, stamp;     /* the deadline and the time of writing, less the true time */
bool is_written, is_read;
short waits, waited;     /* by the reader */

#define AT_LEAST_0(x) ((x) > 0 -> (x) : 0)
#ifdef NO_BEHIND
#define WRITES_BY off[WRITER]
#else
#define WRITES_BY (off[WRITER] + behind[WRITER])
#endif
#ifdef NO_AHEAD
#define READS_BY off[READER]
#else
#define READS_BY (off[READER] - ahead[READER])
#endif

inline follow(node) {
  ahead[node] = AT_LEAST_0(ahead[node] + source - off[node]);
  behind[node] = AT_LEAST_0(behind[node] - source + off[node]);
  off[node] = source
}

inline restart(node) {
#ifdef NO_STEPS_ON_DISK
  ahead[node] = 0; behind[node] = 0
#else
  skip
#endif
}

init {
  do
  :: d_step { source < OFF_MAX -> printf("the source steps forward\n"); source = source + 2 }
  :: d_step { source > -OFF_MAX -> printf("the source steps back\n"); source = source - 2 }
  :: d_step { printf("the writer's clock follows\n"); follow(WRITER) }
  :: d_step { printf("the reader's clock follows\n");
#ifdef NO_STEADY_TIME
       waits = (is_read -> waits - source + off[READER] : 0);
#endif
       follow(READER) }
  :: d_step { printf("the writer restarts\n"); restart(WRITER) }
  :: d_step { printf("the reader restarts\n"); restart(READER); is_read = 0; waits = 0; waited = 0 }
  /* The assumption: within the time for which steps are remembered, all clocks follow and all leases end. */
  :: d_step { left == 0 && off[WRITER] == off[READER] -> printf("the writer forgets its steps\n");
       ahead[WRITER] = 0; behind[WRITER] = 0 }
  :: d_step { left == 0 && off[WRITER] == off[READER] -> printf("the reader forgets its steps\n");
       ahead[READER] = 0; behind[READER] = 0 }
  :: d_step { !is_written -> printf("the deadline is written\n");
       is_written = 1; left = TERM; stamp = WRITES_BY; stated = stamp + TERM }
  :: d_step { is_written && !is_read -> printf("the deadline is read\n");
       is_read = 1; waits = stated - READS_BY;
#ifndef NO_DURATION
       waits = (waits < stated - stamp -> waits : stated - stamp)
#endif
     }
  :: d_step { left > 0 -> printf("time passes\n"); left--; stated--; stamp--;
       if
       :: is_read && waits > 0 -> waits--; waited++
       :: else -> skip
       fi }
  :: d_step { is_read -> assert(AT_LEAST_0(waits) >= left); assert(waited + waits <= TERM) }
  od
}
