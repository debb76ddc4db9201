// Forwards programs that include the header by this path.
#include "src/cluster/records/identity.hpp"
