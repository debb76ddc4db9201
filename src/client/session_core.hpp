// Forwards programs that include the header by this path.
#include "src/client/session/session_core.hpp"
