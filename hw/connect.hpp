// Forwards programs that include the header by this path.
#include "hw/client/connect.hpp"
