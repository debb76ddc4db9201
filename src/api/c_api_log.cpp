// The C interface: where the library's warnings go.
#include <cstdio>
#include <mutex>

#include "src/api/c_handles.hpp"

namespace driftlock::c_api {
namespace {

struct Log {
  driftlock_log_callback write = nullptr;
  void* user = nullptr;
};

// Not held during a write, so that a callback may use the library.
std::mutex log_mutex;
Log current_log;

}  // namespace

void warn(const std::string& text) {
  Log log;
  {
    const std::lock_guard held(log_mutex);
    log = current_log;
  }
  if (log.write != nullptr) return log.write(log.user, text.c_str());
  std::fprintf(stderr, "driftlock: %s\n", text.c_str());
}

extern "C" void driftlock_set_log(driftlock_log_callback write, void* user) {
  const std::lock_guard held(log_mutex);
  current_log = {write, user};
}

}  // namespace driftlock::c_api
