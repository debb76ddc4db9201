// Of all who run this, one leads.
#include <cstdio>
#include <driftlock.hpp>

int main() {
  const auto lead = [](const driftlock::held_lock& lock) {
    for (; lock.held(); std::this_thread::sleep_for(std::chrono::milliseconds(10)))
      dprintf(1, "%ju leads\n", lock.token());
  };
  return driftlock::connect().lead("leader", {}, lead) ? 1 : 0;
}
