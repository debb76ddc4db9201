#include "src/node/lcore/shard.hpp"

#include <algorithm>

namespace driftlock {

void PortFigures::add(const PortFigures& other) {
  received += other.received;
  sent += other.sent;
  send_drops += other.send_drops;
  receive_drops += other.receive_drops;
  no_buffer += other.no_buffer;
  stamps_out_of_range += other.stamps_out_of_range;
  neighbour_answers += other.neighbour_answers;
  hops += other.hops;
  hop_drops += other.hop_drops;
  shed_upkeep += other.shed_upkeep;
  shed_new_work += other.shed_new_work;
  for (const auto& [reason, count] : other.refused) {
    const auto known =
        std::find_if(refused.begin(), refused.end(),
                     [&reason = reason](const auto& each) { return each.first == reason; });
    if (known == refused.end()) {
      refused.emplace_back(reason, count);
    } else {
      known->second += count;
    }
  }
}

}  // namespace driftlock
