// Tries for two seconds, then does without.
#include <cstdio>

#include "hw/client/connect.hpp"

int main() {
  auto client = driftlock::connect();
  if (!client.ok()) return 1;
  const auto answer = (*client)->lock("printer", {.wait_ns = 2 * driftlock::kSecond});
  if (!answer.ok()) return 1;
  std::puts(answer->lock ? "it is mine" : driftlock::wire::to_string(answer->status));
}
