// Forwards programs that include the header by this path.
#include "src/node/lcore/lcore.hpp"
