// Forwards programs that include the header by this path.
#include "src/gossip/fusion.hpp"
