// Forwards programs that include the header by this path.
#include "hw/dpdk/dpdk_port.hpp"
