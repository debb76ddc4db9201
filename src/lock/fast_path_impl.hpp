// Forwards programs that include the header by this path.
#include "src/datapath/fast_path_impl.hpp"
