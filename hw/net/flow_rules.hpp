// FlowRules: rules of a NIC (`ethtool -N`) that steer the node's UDP ports to receive queues. They
// are removed with this; those that a killed node has left are replaced. Owned by the main thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "src/base/result.hpp"
#include "src/wire/endpoint.hpp"

struct ethtool_rx_flow_spec;

namespace driftlock {

struct FlowRule {
  Endpoint destination;
  std::uint32_t queue = 0;
};

class FlowRules {
 public:
  using Ethtool = std::function<bool(void* command)>;  // ask_ethtool() of one interface

  // Adds all rules or none.
  [[nodiscard]] static Result<std::unique_ptr<FlowRules>> add(Ethtool ethtool,
                                                              const std::vector<FlowRule>& rules);
  ~FlowRules();
  FlowRules(const FlowRules&) = delete;
  FlowRules& operator=(const FlowRules&) = delete;

 private:
  explicit FlowRules(Ethtool ethtool) : ethtool_(std::move(ethtool)) {}
  [[nodiscard]] bool insert(const ethtool_rx_flow_spec& rule);
  [[nodiscard]] bool matches_the_same(std::uint32_t location,
                                      const ethtool_rx_flow_spec& rule) const;
  bool remove(std::uint32_t location) const;

  const Ethtool ethtool_;
  std::vector<std::uint32_t> locations_;
};

}  // namespace driftlock
