// Forwards programs that include the header by this path.
#include "src/wire/operations.hpp"
