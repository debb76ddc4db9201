// Delays: where the slowest requests of one session spend their time. Pure.
//
// The agent measures the wait for a processor, and the round trip from the host's interface. The
// node's stamps give its own part of that round trip, and the rest is the path.
#pragma once

#include <algorithm>
#include <cmath>

#include "src/predict/sample.hpp"

namespace driftlock {

// Means over about four samples; 0: not measured.
struct Delays {
  float host_ns = 0.0F;
  float path_ns = 0.0F;
  float node_ns = 0.0F;

  void add(const ClientSample& sample) {
    // Geometric, so that one outlier moves it little.
    const auto follow = [](float& mean, float value_ns) {
      value_ns = std::max(value_ns, 1e3F);
      mean = mean == 0.0F ? value_ns : mean * std::pow(value_ns / mean, 0.25F);
    };
    if (sample.host.state != HostSigns::kUnknown)
      follow(host_ns, 1e6F * static_cast<float>(sample.host.run_queue_ms));
    if (sample.datagrams > 0) follow(node_ns, 1e3F * static_cast<float>(sample.node_us));
    if (sample.probe_replies > 0) follow(path_ns, std::exp2(sample.probe_latency) - node_ns);
  }

  [[nodiscard]] float longest_ns() const { return std::max({host_ns, path_ns, node_ns}); }
  // Null unless the session is slow.
  [[nodiscard]] const char* slow_place() const {
    if (longest_ns() < 10e6F) return nullptr;
    if (longest_ns() == node_ns) return "at the node";
    return longest_ns() == path_ns ? "on the path" : "in its host";
  }
};

}  // namespace driftlock
