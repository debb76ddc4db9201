// Forwards programs that include the header by this path.
#include "src/cluster/member/move_stage.hpp"
