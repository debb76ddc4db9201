// Forwards programs that include the header by this path.
#include "hw/client/key_file.hpp"
