// Three workers at once, whoever runs this.
#include <cstdio>

#include "hw/client/connect.hpp"

int main() {
  constexpr auto kSemaphore = driftlock::wire::Mode::kSemaphore;
  auto client = driftlock::connect();
  if (!client.ok()) return 1;
  const auto place = (*client)->lock("crawl", {kSemaphore, driftlock::kNever, 1, 3});
  if (!place.ok() || !place->lock) return 1;
  std::puts("one of three works");
}
