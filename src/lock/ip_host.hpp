// Forwards programs that include the header by this path.
#include "src/datapath/ip_host.hpp"
