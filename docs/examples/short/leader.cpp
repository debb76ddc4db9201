// Of all who run this, one leads.
#include <cstdio>
#include <driftlock.hpp>

int main() {
  const auto service = driftlock::connect();
  for (std::error_code error; !error || error == driftlock::errc::no_answer;) {
    const auto lock = service.lock("leader", {}, error);
    for (; lock.held(); std::this_thread::sleep_for(std::chrono::milliseconds(10)))
      dprintf(1, "%ju leads\n", lock.token());
  }
  return 1;
}
