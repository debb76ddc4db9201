// Three workers at once, whoever runs this.
#include <cstdio>
#include <driftlock.hpp>

int main() {
  const auto place = driftlock::connect().lock("crawl", {.permits_max = 3});
  std::puts("one of three works");
}
