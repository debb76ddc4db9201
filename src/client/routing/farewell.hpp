// Farewell: a closing client tells all owners that it reclaims nothing, for as long as some node
// does not answer its close. That node may be dead, and its successors would wait for the client's
// lease. Owned by the ClusterCore.
//
// Invariant: a client takes no lock under a life for which it has said farewell.
#pragma once

#include <algorithm>
#include <optional>
#include <span>

#include "src/wire/witness.hpp"

namespace driftlock::client {

class Farewell {
 public:
  void begin(std::optional<Will> will, Nanoseconds now_ns) {
    due_ns_ = will && !will->nodes.empty() ? now_ns + kEveryNs : kNever;
    will_ = std::move(will);
    next_node_ = 0;
  }
  // True if the client needs another life.
  [[nodiscard]] bool end() {
    due_ns_ = kNever;
    return std::exchange(was_said_, false);
  }
  [[nodiscard]] Nanoseconds due_ns() const { return due_ns_; }

  // Call only if it is due.
  [[nodiscard]] std::size_t next_datagram(Nanoseconds now_ns, std::span<std::uint8_t> out,
                                          Endpoint& to) {
    const std::vector<std::uint8_t> report = will_->report_to(next_node_, {.has_closed = 1});
    std::ranges::copy(report, out.begin());
    to = will_->nodes[next_node_];
    was_said_ = true;
    next_node_ = (next_node_ + 1) % will_->nodes.size();
    if (next_node_ == 0) due_ns_ = now_ns + kEveryNs;
    return report.size();
  }

 private:
  // A successor heeds it only once its slots have arrived.
  static constexpr Nanoseconds kEveryNs = 100 * kMillisecond;

  std::optional<Will> will_;
  std::size_t next_node_ = 0;
  Nanoseconds due_ns_ = kNever;
  bool was_said_ = false;
};

}  // namespace driftlock::client
