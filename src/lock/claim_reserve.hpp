// Forwards programs that include the header by this path.
#include "src/lock/tables/claim_reserve.hpp"
