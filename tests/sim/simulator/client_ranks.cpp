// SimClient: the priorities and pools that its tasks ask for.
#include "tests/sim/simulator/client.hpp"

namespace driftlock::sim {

void SimClient::draw_rank(client::Operation& acquire) {
  if (acquire.op != wire::Op::kAcquire || acquire.take_over) return;
  std::vector<std::string> items;
  const std::uint32_t first_item = oracle_.keys() - kItems;
  if (oracle_.has_pool() && random_.chance(0.5)) {
    const std::uint64_t wanted = 1 + random_.below((1U << kItems) - 1);
    for (std::uint32_t i = 0; i < kItems; ++i) {
      if ((wanted >> i & 1) != 0) items.push_back(std::to_string(first_item + i));
    }
    acquire.name = client::LockName(kWaitNamespace, "p" + std::to_string(first_item));
    acquire.mode = wire::Mode::kExclusive;
    acquire.permits = acquire.permits_max = 0;
  }
  const auto priority = static_cast<std::int64_t>(random_.below(3)) * 50;
  const bool asks_to_yield = priority != 0 && random_.chance(0.4);
  acquire.stands_by = random_.chance(0.2);
  DRIFTLOCK_ASSERT(set_rank(acquire, priority, asks_to_yield, std::move(items)).ok());
}

std::vector<client::GroupMember> SimClient::locks_of(const client::Operation& operation) const {
  if (!operation.group.empty()) return operation.group;
  if (operation.op != wire::Op::kAcquire || !operation.is_for_item())
    return {{operation.name, operation.mode}};
  std::vector<client::GroupMember> locks;
  const ItemList items(operation.text);
  for (std::size_t i = 0; i < items.size(); ++i) {
    const auto key = static_cast<std::uint32_t>(std::stoul(std::string(items.at(i).view())));
    locks.push_back({operation_on(key).name, operation.mode});
  }
  return locks;
}

}  // namespace driftlock::sim
