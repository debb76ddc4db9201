/* An operator points three nodes at a second coordinator, one restart at a time and in any order. That coordinator is
 * empty or has an old state, so a node takes it for a restored one. No node serves by the second while another serves
 * by the first.
 *
 * Leases are left to put_back.pml: a node has waited out the leases from before its restart. A peer may fall silent
 * at any time, but not before the waiting node has heard it once.
 */
#define NODES 3

mtype = { first, waits, second };
mtype at[NODES] = first;
bool is_silent[NODES];
byte heard[NODES];           /* a bit for each peer that has answered since the restart */
byte elsewhere[NODES];       /* ... whose last answer told of a renewal that the second coordinator lacks */

#define ALL_PEERS(n) (7 & ~(1 << n))
#define SILENT ((is_silent[0] -> 1 : 0) | (is_silent[1] -> 2 : 0) | (is_silent[2] -> 4 : 0))
#ifdef NO_RENEWALS
#define OBJECTS(n) 0
#elif defined(NO_MEMORY)
#define OBJECTS(n) (elsewhere[n] & ~SILENT)
#else
#define OBJECTS(n) elsewhere[n]
#endif

#define HEARS(n, peer) \
  :: d_step { at[n] == waits && !is_silent[peer] -> printf("node %d hears node %d\n", n, peer); \
       heard[n] = heard[n] | (1 << peer); \
       elsewhere[n] = (at[peer] == first -> elsewhere[n] | (1 << peer) : elsewhere[n] & ~(1 << peer)) }

#define NODE(n, a, b) \
  :: d_step { at[n] == first -> printf("node %d restarts with the second coordinator\n", n); at[n] = waits } \
  :: d_step { printf("node %d falls silent, or is heard again\n", n); is_silent[n] = !is_silent[n] } \
  HEARS(n, a) HEARS(n, b) \
  :: d_step { at[n] == waits && heard[n] == ALL_PEERS(n) && OBJECTS(n) == 0 -> printf("node %d joins\n", n); \
       at[n] = second; assert(at[a] != first && at[b] != first) }

init {
  do
  NODE(0, 1, 2) NODE(1, 0, 2) NODE(2, 0, 1)
  od
}
