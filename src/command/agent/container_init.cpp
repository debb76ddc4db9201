#include "src/command/agent/container_init.hpp"

#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "hw/client/agent_link.hpp"

namespace driftlock::cli {
namespace {

struct Ancestry {
  pid_t parent = 0;
  std::vector<pid_t> ids;  // one for each pid namespace, the innermost last
};

Ancestry ancestry_of(pid_t process) {
  Ancestry found;
  std::ifstream status("/proc/" + std::to_string(process) + "/status");
  for (std::string line, name; std::getline(status, line);) {
    std::istringstream fields(line);
    fields >> name;
    if (name == "PPid:") fields >> found.parent;
    for (pid_t id = 0; name == "NSpid:" && fields >> id;) found.ids.push_back(id);
  }
  return found;
}

}  // namespace

Descriptor open_container_init(pid_t process) {
  constexpr int kAncestorsMax = 64;
  const std::size_t depth = ancestry_of(process).ids.size();
  for (int i = 0; i < kAncestorsMax && depth > 1; ++i) {
    Descriptor pidfd = open_pidfd(process);
    const Ancestry ancestry = ancestry_of(process);
    if (ancestry.ids.size() != depth) break;
    if (ancestry.ids.back() == 1) return pidfd;
    process = ancestry.parent;
  }
  return {};
}

}  // namespace driftlock::cli
