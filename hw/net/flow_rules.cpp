#include "hw/net/flow_rules.hpp"

#include <arpa/inet.h>
#include <linux/ethtool.h>

#include <cerrno>
#include <cstring>
#include <optional>
#include <set>

namespace driftlock {
namespace {

// A bit that is set in the mask is compared.
ethtool_rx_flow_spec specification(const FlowRule& rule) {
  ethtool_rx_flow_spec flow;
  std::memset(&flow, 0, sizeof(flow));  // clears its unions entirely
  const Endpoint& to = rule.destination;
  flow.ring_cookie = rule.queue;
  if (to.is_ipv6()) {
    flow.flow_type = UDP_V6_FLOW;
    std::memcpy(flow.h_u.udp_ip6_spec.ip6dst, to.ipv6.data(), to.ipv6.size());
    std::memset(flow.m_u.udp_ip6_spec.ip6dst, 0xFF, to.ipv6.size());
    flow.h_u.udp_ip6_spec.pdst = htons(to.udp_port);
    flow.m_u.udp_ip6_spec.pdst = 0xFFFF;
  } else {
    flow.flow_type = UDP_V4_FLOW;
    flow.h_u.udp_ip4_spec.ip4dst = htonl(to.ipv4);
    flow.m_u.udp_ip4_spec.ip4dst = 0xFFFFFFFF;
    flow.h_u.udp_ip4_spec.pdst = htons(to.udp_port);
    flow.m_u.udp_ip4_spec.pdst = 0xFFFF;
  }
  return flow;
}

struct RuleTable {
  std::set<std::uint32_t> taken;
  std::uint32_t size = 0;
  bool driver_chooses = false;  // the location of a new rule
};

std::optional<RuleTable> read_table(const FlowRules::Ethtool& ethtool) {
  ethtool_rxnfc counted{};
  counted.cmd = ETHTOOL_GRXCLSRLCNT;
  if (!ethtool(&counted)) return std::nullopt;
  std::vector<std::uint64_t> memory(sizeof(ethtool_rxnfc) / 8 + 1 + counted.rule_cnt);
  auto* const all = reinterpret_cast<ethtool_rxnfc*>(memory.data());
  all->cmd = ETHTOOL_GRXCLSRLALL;
  all->rule_cnt = counted.rule_cnt;
  if (!ethtool(all)) return std::nullopt;
  return RuleTable{{all->rule_locs, all->rule_locs + all->rule_cnt},
                   static_cast<std::uint32_t>(all->data),
                   (counted.data & RX_CLS_LOC_SPECIAL) != 0};
}

}  // namespace

Result<std::unique_ptr<FlowRules>> FlowRules::add(Ethtool ethtool,
                                                  const std::vector<FlowRule>& rules) {
  std::unique_ptr<FlowRules> added(new FlowRules(std::move(ethtool)));
  for (const FlowRule& rule : rules) {
    if (!added->insert(specification(rule))) return Error{std::strerror(errno)};
  }
  return added;
}

FlowRules::~FlowRules() {
  for (const std::uint32_t location : locations_) remove(location);
}

bool FlowRules::insert(const ethtool_rx_flow_spec& rule) {
  std::optional<RuleTable> table = read_table(ethtool_);
  if (!table) return false;
  std::erase_if(table->taken,
                [&](std::uint32_t at) { return matches_the_same(at, rule) && remove(at); });
  // Search from the end, where rules have the lowest priority, so that the operator's rules come
  // first.
  std::uint32_t end = table->size;
  while (end > 0 && table->taken.contains(end - 1)) --end;
  if (end == 0 && !table->driver_chooses) {
    errno = ENOSPC;
    return false;
  }
  ethtool_rxnfc command{};
  command.cmd = ETHTOOL_SRXCLSRLINS;
  command.fs = rule;
  command.fs.location = table->driver_chooses ? RX_CLS_LOC_ANY : end - 1;
  if (!ethtool_(&command)) return false;
  locations_.push_back(command.fs.location);
  return true;
}

bool FlowRules::matches_the_same(std::uint32_t location, const ethtool_rx_flow_spec& rule) const {
  ethtool_rxnfc there{};
  there.cmd = ETHTOOL_GRXCLSRULE;
  there.fs.location = location;
  return ethtool_(&there) && (there.fs.flow_type & ~FLOW_EXT) == rule.flow_type &&
         std::memcmp(there.fs.h_u.hdata, rule.h_u.hdata, sizeof(rule.h_u.hdata)) == 0;
}

bool FlowRules::remove(std::uint32_t location) const {
  ethtool_rxnfc command{};
  command.cmd = ETHTOOL_SRXCLSRLDEL;
  command.fs.location = location;
  return ethtool_(&command);
}

}  // namespace driftlock
