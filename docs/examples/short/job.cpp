// A job that runs on one machine at a time.
#include <cstdio>

#include "hw/client/connect.hpp"

int main() {
  auto client = driftlock::connect();
  if (!client.ok()) return 1;
  const auto answer = (*client)->lock("nightly", {.wait_ns = driftlock::kNever});
  if (!answer.ok() || !answer->lock) return 1;
  std::puts("the job runs");  // the lock is released where it ends
}
