// Forwards programs that include the header by this path.
#include "src/wire/mac_lanes.hpp"
