// Steering rules, against a table that behaves as linux/ethtool.h describes a driver's.
#include "hw/net/flow_rules.hpp"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <linux/ethtool.h>

#include <map>

namespace driftlock {
namespace flow_rules_test {

class FlowRulesTest : public testing::Test {
 protected:
  Result<std::unique_ptr<FlowRules>> add() {
    return FlowRules::add(
        [this](void* command) { return answer(*static_cast<ethtool_rxnfc*>(command)); },
        {{{0x0A000001, 4780}, 0}, {{0, 4781, {}, {0xFD}}, 1}});
  }

  std::uint32_t size_ = 8;
  bool chooses_ = false;
  std::map<std::uint32_t, ethtool_rx_flow_spec> table_{{7, {}}};  // with one of the operator's

 private:
  bool answer(ethtool_rxnfc& command) {
    std::uint32_t& location = command.fs.location;
    switch (command.cmd) {
      case ETHTOOL_GRXCLSRLCNT:
        command.rule_cnt = static_cast<std::uint32_t>(table_.size());
        command.data = chooses_ ? RX_CLS_LOC_SPECIAL : 0;
        return true;
      case ETHTOOL_GRXCLSRLALL:
        command.data = size_;
        for (std::uint32_t* next = command.rule_locs; const auto& each : table_)
          *next++ = each.first;
        return true;
      case ETHTOOL_GRXCLSRULE:
        command.fs = table_.at(location);
        return true;
      case ETHTOOL_SRXCLSRLINS:
        if (chooses_ != (location == RX_CLS_LOC_ANY)) return false;
        if (chooses_) location = table_.rbegin()->first + 1;
        table_[location] = command.fs;
        return true;
      default:
        return command.cmd == ETHTOOL_SRXCLSRLDEL && table_.erase(location) == 1;
    }
  }
};

TEST_F(FlowRulesTest, TakeFreeLocationsAndLeaveThem) {
  for (const bool chooses : {false, true}) {
    chooses_ = chooses;
    auto rules = add();
    EXPECT_EQ(table_.at(chooses ? 8 : 6).h_u.udp_ip4_spec.ip4dst, htonl(0x0A000001));
    EXPECT_EQ(table_.at(chooses ? 9 : 5).h_u.udp_ip6_spec.pdst, htons(4781));
    EXPECT_EQ(table_.at(chooses ? 9 : 5).ring_cookie, 1U);
    rules->reset();
    EXPECT_EQ(table_.size(), 1U);
  }
}

TEST_F(FlowRulesTest, ReplaceThoseOfAKilledNode) {
  const auto killed = add();
  const auto next = add();
  EXPECT_TRUE(next.ok());
  EXPECT_EQ(table_.size(), 3U);
}

TEST_F(FlowRulesTest, AreAllOrNone) {
  size_ = 1;
  EXPECT_FALSE(add().ok());
  EXPECT_EQ(table_.size(), 1U);
}

}  // namespace flow_rules_test
}  // namespace driftlock
