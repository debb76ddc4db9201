// TrailReader: turns one lcore's HoldTrail into records, and asks the lcore who their sessions are.
// One control thread at a time, while the lcore runs.
#pragma once

#include <unordered_map>

#include "src/node/history/hold_record.hpp"
#include "src/node/lcore/lcore.hpp"

namespace driftlock {

class TrailReader {
 public:
  explicit TrailReader(Lcore& lcore) : lcore_(lcore) {}

  // The beginnings and ends since the last call. They are valid until the next.
  [[nodiscard]] std::span<const HoldEvent> read();
  [[nodiscard]] HoldRecord record(const HoldEvent& event) const;
  // Whether the lcore has dropped events since the last call.
  [[nodiscard]] bool take_loss();
  // Removes the holds that the lcore's table has.
  void remove_held(std::vector<HoldRecord>& holds) const;

 private:
  struct KnownOwner {
    std::shared_ptr<HoldOwner> owner;
    std::uint64_t first_read = 0;
  };
  void find_step_downs();
  // Empty if no client has got the lock among the events that were read with `end`.
  [[nodiscard]] std::string successor_of(const HoldEvent& end) const;
  void describe(const std::vector<std::uint64_t>& session_ids);

  Lcore& lcore_;
  std::vector<HoldEvent> events_;
  std::unordered_map<std::uint64_t, KnownOwner> owners_;  // by session id
  std::vector<std::uint64_t> undescribed_;  // a description may arrive after the first grant
  struct Request {
    Nanoseconds at_ns = 0;
    HoldStep ends_as = HoldStep::kSteppedDown;
  };
  std::unordered_map<std::uint64_t, Request> asked_to_step_down_;  // by token: when last
  std::uint64_t reads_ = 0;
  std::uint64_t dropped_ = 0;
};

}  // namespace driftlock
