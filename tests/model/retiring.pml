/* A peer is stopped while the owner has no coordinator. Its last promises say that it retires, and the owner stops
 * asking it. The peer may start again, and may reach the coordinator alone. No two serve the owner's slot, and the
 * epochs of the peer's own slot rise.
 *
 * Leases are left to leases.pml. A new incarnation that the owner has not seen is the taker of vouching.pml.
 */
#define GAP 3

byte start = 1;             /* of the peer's incarnation */
bool retires, swap_is_open;
byte in_flight;             /* the start in a last promise; 0: none */

byte retired_start;         /* at the owner */
byte seen_start = 1;
bool asks_peer = 1;

byte written_epoch, served_epoch;   /* of the peer's slot */
bool is_replaced;

#ifdef NO_RETIRING
#define MAY_SWAP 1
#else
#define MAY_SWAP (!retires)
#endif
#ifdef NO_OPEN_SWAP
#define MAY_PROMISE 1
#else
#define MAY_PROMISE (!swap_is_open)
#endif
#ifdef NO_START
#define HAS_RETIRED (retired_start != 0)
#else
#define HAS_RETIRED (retired_start == seen_start)
#endif
#ifdef NO_GAP
#define SKIPPED 0
#else
#define SKIPPED GAP
#endif

init {
  do
  /* Only an incarnation that the owner has seen relies on being asked. */
  :: d_step { MAY_SWAP && seen_start == start -> printf("the peer asks for a take-over\n"); swap_is_open = 1 }
  :: d_step { swap_is_open -> printf("the take-over is applied\n"); assert(asks_peer) }
  :: d_step { printf("the peer is told to stop\n"); retires = 1 }
  :: d_step { retires && MAY_PROMISE -> printf("it promises for good\n"); in_flight = start }
  :: d_step { in_flight == seen_start -> printf("the owner hears that\n"); retired_start = in_flight; asks_peer = 0 }
  :: d_step { start < GAP && !is_replaced -> printf("the peer starts again, and joins\n");
       start++; retires = 0; served_epoch++; written_epoch = served_epoch }
  :: d_step { printf("the owner renews\n"); seen_start = start; swap_is_open = 0; asks_peer = !HAS_RETIRED }
  :: d_step { !asks_peer && !is_replaced -> printf("the coordinator is put back\n"); written_epoch = 0 }
  :: d_step { !asks_peer && !is_replaced -> printf("the owner takes the peer's slot\n");
       is_replaced = 1; assert(written_epoch + SKIPPED + 1 > served_epoch) }
  od
}
