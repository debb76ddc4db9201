// Of all who run this, one leads.
#include <unistd.h>

#include "hw/client/connect.hpp"
#include "hw/client/election.hpp"

int main() {
  auto client = driftlock::connect();
  if (!client.ok()) return 1;
  const auto led = driftlock::lead(**client, "leader", [](const driftlock::Lock& lock) {
    for (; lock.still_held(); usleep(10000)) dprintf(1, "%ju leads\n", lock.token());
  });
  return led.ok() ? 0 : 1;
}
