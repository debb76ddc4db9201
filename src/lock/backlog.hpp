// Forwards programs that include the header by this path.
#include "src/datapath/backlog.hpp"
