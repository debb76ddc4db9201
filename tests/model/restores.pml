/* The coordinator is restored again and again, while any node may be cut off. Epochs rise all the same.
 *
 * A generation is the time between two restores. The node that begins one leaves GAP epochs out, and a
 * generation uses fewer than that unknown to a majority. Messages between nodes arrive or not, at any time.
 */
#define NODES 3
#define GAP 2
#define RESTORES 3

byte known[NODES];     /* the highest epoch, on disk */
byte proposed[NODES];  /* 0: nothing in this generation */
bool heard[NODES];     /* one other node: with itself a majority */
bool accepted[NODES];
bool begun = 1;
byte newest = 1;       /* under which tokens were given */
byte restores;

#ifdef NO_HEARING
#define HAS_HEARD(n) 1
#else
#define HAS_HEARD(n) heard[n]
#endif
#ifdef NO_ACCEPTANCE
#define IS_ACCEPTED(n) (proposed[n] > 0)
#else
#define IS_ACCEPTED(n) accepted[n]
#endif

#define HEARS(n, from) \
  :: d_step { printf("node %d hears node %d\n", n, from); heard[n] = 1; \
       if :: proposed[n] > 0 && known[from] >= proposed[n] -> accepted[n] = 1 :: else fi; \
       if :: known[from] > known[n] -> known[n] = known[from] :: else fi }
#define ACTS(n) \
  :: d_step { !begun && HAS_HEARD(n) && proposed[n] == 0 -> printf("node %d proposes\n", n); \
       known[n] = known[n] + GAP; proposed[n] = known[n] } \
  :: d_step { !begun && IS_ACCEPTED(n) -> printf("node %d joins\n", n); \
       known[n]++; assert(known[n] > newest); newest = known[n]; begun = 1 }
#define FORGET(n) heard[n] = 0; accepted[n] = 0; proposed[n] = 0

init {
  do
  HEARS(0, 1) HEARS(0, 2) HEARS(1, 0) HEARS(1, 2) HEARS(2, 0) HEARS(2, 1)
  ACTS(0) ACTS(1) ACTS(2)
  :: d_step { restores < RESTORES -> printf("the coordinator is restored\n");
       restores++; begun = 0; FORGET(0); FORGET(1); FORGET(2) }
  od
}
