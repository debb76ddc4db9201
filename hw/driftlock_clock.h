/* Forwards programs that include the header by this path. */
#include "../src/api/driftlock_clock.h"
