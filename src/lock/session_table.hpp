// Forwards programs that include the header by this path.
#include "src/lock/tables/session_table.hpp"
