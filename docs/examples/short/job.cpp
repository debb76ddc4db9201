// A job that runs on one machine at a time.
#include <cstdio>
#include <driftlock.hpp>

int main() {
  const auto lock = driftlock::connect().lock("nightly");
  std::puts("the job runs");  // the lock is released at the end of its scope
}
