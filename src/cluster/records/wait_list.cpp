#include "src/cluster/records/wait_list.hpp"

#include <algorithm>
#include <set>
#include <tuple>

#include "src/cluster/records/peer_message.hpp"
#include "src/lock/deadlock.hpp"
#include "src/wire/generated/peer_records.hpp"

namespace driftlock::cluster {
namespace {

constexpr std::uint8_t kWaitsOp = 10;
constexpr std::size_t kPerDatagram = wire::kOpsSentMax - 1;
constexpr Nanoseconds kKeptNs = 1500 * kMillisecond;

using wire::WaitRecord;
using wire::WaitsHead;

WaitRecord record_of(const ListedWait& wait) {
  WaitRecord record{.namespace_id = wait.namespace_id,
                    .waiters = wait.waiters,
                    .waited_ms = wait.waited_ms,
                    .waiter = wait.waiter,
                    .blocker = wait.blocker};
  record.key_length = static_cast<std::uint8_t>(
      wait.key.copy(reinterpret_cast<char*>(record.key.data()), record.key.size()));
  return record;
}

}  // namespace

std::vector<std::vector<std::uint8_t>> write(const WaitList& waits, NodeId from, NodeId to,
                                             const ClockReading& now) {
  std::vector<std::vector<std::uint8_t>> datagrams;
  for (std::size_t at = 0; at < std::min(waits.size(), kListedWaitsMax); at += kPerDatagram) {
    const std::size_t count = std::min(kPerDatagram, waits.size() - at);
    const WaitsHead head{.op = kWaitsOp,
                         .part = static_cast<std::uint8_t>(datagrams.size()),
                         .from = from,
                         .to = to};
    std::uint8_t* out = datagrams.emplace_back(wire::datagram_bytes(1 + count)).data();
    wire::store(out, peer_header(from, 0, 0, 1 + count, now));
    wire::store(wire::record(out, 0), head);
    for (std::size_t i = 0; i < count; ++i)
      wire::store(wire::record(out, 1 + i), record_of(waits[at + i]));
  }
  return datagrams;
}

void PeerWaits::take(std::span<const std::uint8_t> datagram, Nanoseconds now_ns) {
  const auto head = wire::load<WaitsHead>(wire::record(datagram.data(), 0));
  if (head.op != kWaitsOp) return;
  Part& part = parts_[{NodeId{head.from}, head.part}] = {now_ns, {}};
  for (std::size_t i = 1; i < wire::view<wire::Header>(datagram.data()).op_count; ++i) {
    const auto record = wire::load<WaitRecord>(wire::record(datagram.data(), i));
    const std::string key(reinterpret_cast<const char*>(record.key.data()),
                          std::min<std::size_t>(record.key_length, record.key.size()));
    part.waits.push_back({head.from, record.namespace_id, key, record.waiters, record.waited_ms,
                          record.waiter, record.blocker});
  }
}

WaitList PeerWaits::all(Nanoseconds now_ns) const {
  WaitList waits;
  for (const auto& [from, part] : parts_) {
    if (Interval::around(part.heard_ns, kKeptNs).contains(now_ns))
      waits.insert(waits.end(), part.waits.begin(), part.waits.end());
  }
  return waits;
}

WaitList busiest(WaitList waits) {
  std::ranges::sort(waits, std::greater(),
                    [](const ListedWait& wait) { return std::tie(wait.waiters, wait.waited_ms); });
  std::set<std::pair<std::uint16_t, std::string>> seen;
  WaitList locks;
  for (const ListedWait& wait : waits) {
    if (seen.emplace(wait.namespace_id, wait.key).second) locks.push_back(wait);
  }
  return locks;
}

std::vector<WaitList> lasting_deadlocks(const WaitList& waits) {
  std::vector<WaitEdge> edges;
  for (std::uint32_t i = 0; i < waits.size(); ++i) {
    const ListedWait& wait = waits[i];
    if (wait.waited_ms * kMillisecond >= kKeptNs && wait.waiter != wait.blocker)
      edges.push_back({wait.waiter, wait.blocker, i, wait.waited_ms});
  }
  std::vector<WaitList> cycles;
  for (const std::vector<WaitEdge>& cycle : find_deadlocks(edges)) {
    WaitList& found = cycles.emplace_back();
    for (const WaitEdge& edge : cycle) found.push_back(waits[edge.lock]);
  }
  return cycles;
}

}  // namespace driftlock::cluster
