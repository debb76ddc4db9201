// Tries for two seconds, then does without.
#include <cstdio>
#include <driftlock.hpp>

int main() {
  std::error_code error;
  const auto lock = driftlock::connect().lock("printer", {.wait = std::chrono::seconds(2)}, error);
  std::puts(lock ? "it is mine" : error.message().c_str());
}
