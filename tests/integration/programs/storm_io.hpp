// How cluster_storm talks to its test: lines, instants and addresses.
#pragma once

#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <string>
#include <vector>

#include "hw/client/udp_transport.hpp"

namespace driftlock {

inline Nanoseconds monotonic_ns() {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * kSecond + now.tv_nsec;
}

[[noreturn]] inline void fail(const std::string& what) {
  std::fprintf(stderr, "storm: %s\n", what.c_str());
  std::_Exit(1);
}

inline void say(const std::string& line) {
  std::puts(line.c_str());
  std::fflush(stdout);
}

inline std::vector<Endpoint> endpoints_of(const std::string& servers) {
  auto transport = UdpTransport::open(servers);
  if (!transport.ok()) fail(transport.error().message);
  return (*transport)->servers();
}

}  // namespace driftlock
