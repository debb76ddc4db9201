/* One node reboots, and its clock is then wrong by a step that it cannot count. It reads a deadline that was written by
 * a right clock, or it writes a deadline that a node with a right clock reads. The reader must wait the deadline out.
 *
 * `off` is how far a clock is ahead of the true time. A peer that runs sends stamps, which arrive after any delay.
 */
#define TERM 3
#define OFF_MAX 4
#define UNKNOWN 99

short reader_off, writer_off;
short left;                  /* of the writer's lease, in true time */
short stated, stamp;         /* the deadline and the time of writing, less the true time */
short shift, shift_max;      /* that the reader has added to the deadline; the age of its stamp on arrival */
short lead = UNKNOWN;        /* the least age of a stamp of the running peer */
byte delay;                  /* of the next such stamp */
bool is_read;

#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#ifdef NO_LEAD
#define SHIFT MIN(0, shift_max)
#else
#define SHIFT MIN((lead == UNKNOWN -> 0 : MAX(lead, 0)), shift_max)
#endif
#ifdef NO_LISTENING
#define MAY_ACT 1
#else
#define MAY_ACT (lead != UNKNOWN)
#endif

init {
  atomic {
    if
    :: select(reader_off : 0 .. OFF_MAX)
    :: select(reader_off : 0 .. OFF_MAX); reader_off = -reader_off
    :: select(writer_off : 0 .. OFF_MAX)
    :: select(writer_off : 0 .. OFF_MAX); writer_off = -writer_off
    fi;
    left = TERM; stamp = writer_off; stated = stamp + TERM
  }
  do
  :: d_step { left > 0 -> printf("time passes\n"); left--; stated--; stamp-- }
  :: d_step { delay < TERM -> printf("a stamp is held up\n"); delay++ }
  :: d_step { printf("a stamp arrives\n"); lead = MIN(lead, reader_off - writer_off + delay); delay = 0 }
  :: d_step { !is_read -> printf("the deadline is read\n"); is_read = 1; shift_max = reader_off - stamp; shift = SHIFT }
  :: d_step { is_read && MAY_ACT -> printf("the reader acts on the deadline\n");
#ifndef NO_DATING_ANEW
       shift = MAX(shift, SHIFT);
#endif
       assert(left == 0 || stated + shift - reader_off >= left) }
  od
}
