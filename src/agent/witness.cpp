#include "src/agent/witness.hpp"

#include <algorithm>

namespace driftlock {
namespace {

constexpr Nanoseconds kRepeatMinNs = 5 * kMillisecond;
constexpr Nanoseconds kRepeatMaxNs = 10 * kSecond;
constexpr Nanoseconds kGiveUpNs = 3600 * kSecond;  // the longest lease has ended by then
// A node at which the client had no session gets the first reports, then only a few.
constexpr std::uint32_t kFirstReports = 3;
constexpr std::uint32_t kReportsPerSearch = 16;

}  // namespace

void Witness::report(const HostSigns& host, const Usage& usage, const PathOf& path_of,
                     Nanoseconds now_ns, const Send& send) {
  if (has_died()) return;
  ++reports_;
  const bool searches = reports_ <= kFirstReports || reports_ % kReportsPerSearch == 0;
  wire::WitnessRecord record{.time_ms = static_cast<std::uint32_t>(now_ns / kMillisecond) | 1U};
  wire::store(record.host.data(), host);
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    if (nodes_[i].session_id == 0 && !searches) continue;
    wire::store(record.path.data(), path_of(will_.nodes[i], nodes_[i].session_id));
    send(will_.nodes[i], will_.report_to(i, record, usage));
  }
}

void Witness::died(Nanoseconds now_ns) {
  if (!has_died()) died_ns_ = repeat_ns_ = now_ns;
}

Nanoseconds Witness::notify(Nanoseconds now_ns, const Send& send) {
  if (!has_died()) return kNever;
  // The local clock may be fast by a thousandth.
  const Nanoseconds gone_ns = died_ns_ + will_.lock_delay_ms * (kMillisecond + kMicrosecond);
  const bool all_heard =
      std::ranges::count(nodes_, wire::Fate::kGone, &WitnessedNode::heard) == std::ssize(nodes_);
  if (all_heard || now_ns - gone_ns > kGiveUpNs) return kNever;
  if (now_ns < repeat_ns_) return repeat_ns_;
  const bool is_gone = now_ns >= gone_ns;
  const wire::Fate fate = is_gone ? wire::Fate::kGone : wire::Fate::kDied;
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    if (nodes_[i].heard < fate) send(will_.nodes[i], will_.report_to(i, {.fate = fate}));
  }
  const Nanoseconds tried_ns = now_ns - (is_gone ? gone_ns : died_ns_);
  repeat_ns_ = std::min(now_ns + std::clamp(tried_ns / 2, kRepeatMinNs, kRepeatMaxNs),
                        is_gone ? kNever : gone_ns);
  return repeat_ns_;
}

void Witness::receive(std::span<const std::uint8_t> datagram) {
  if (datagram.size() < wire::kDatagramBytesMin || !verify_datagram(will_.key, datagram)) return;
  const auto header = wire::load<wire::Header>(datagram.data());
  const auto record = wire::load<wire::WitnessRecord>(wire::record(datagram.data(), 0));
  if (header.kind != wire::Kind::kReply || header.nonce >= nodes_.size()) return;
  WitnessedNode& node = nodes_[header.nonce];
  node = {std::max(node.heard, record.fate), record.session_id};
}

}  // namespace driftlock
