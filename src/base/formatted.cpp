#include "src/base/formatted.hpp"

namespace driftlock {

std::string vformatted(std::string_view format, std::format_args arguments) {
  return std::vformat(format, arguments);
}

}  // namespace driftlock
