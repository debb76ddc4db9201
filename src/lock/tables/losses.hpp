// Losses: revoked holds that their sessions have not acknowledged. The push may be lost, so answers
// to renewals repeat the notice until it is acknowledged. Owned by one lcore.
#pragma once

#include <cstdint>
#include <memory_resource>
#include <vector>

#include "src/lock/tables/key_index.hpp"

namespace driftlock {

class Losses {
 public:
  Losses(std::uint32_t sessions_max, std::uint32_t losses_max, std::pmr::memory_resource* memory)
      : first_(sessions_max, kDeaf, memory), losses_(losses_max, memory) {
    for (std::uint32_t i = losses_max; i-- > 0;) release(i);
  }

  // `hears`: the session acknowledges losses.
  void begin(std::uint32_t session, bool hears) { first_[session] = hears ? kNil : kDeaf; }
  [[nodiscard]] bool are_heard(std::uint32_t session) const { return first_[session] != kDeaf; }
  void end(std::uint32_t session) {
    while (first_[session] < losses_.size()) drop_first(session);
    first_[session] = kDeaf;
  }
  void add(std::uint32_t session, std::uint64_t token) {
    if (first_[session] == kDeaf || free_ == kNil) return;
    const std::uint32_t index = free_;
    free_ = losses_[index].next;
    losses_[index] = {token, first_[session]};
    first_[session] = index;
  }
  [[nodiscard]] bool has(std::uint32_t session, std::uint64_t token) const {
    for (std::uint32_t i = first_[session]; i < losses_.size(); i = losses_[i].next) {
      if (losses_[i].token == token) return true;
    }
    return false;
  }
  // The next token to report, 0 = none. heard: the token that the client acknowledges.
  [[nodiscard]] std::uint64_t next(std::uint32_t session, std::uint64_t heard) {
    if (first_[session] >= losses_.size()) return 0;
    if (losses_[first_[session]].token == heard) drop_first(session);
    return first_[session] < losses_.size() ? losses_[first_[session]].token : 0;
  }

 private:
  static constexpr std::uint32_t kDeaf = kNil - 1;
  struct Loss {
    std::uint64_t token = 0;
    std::uint32_t next = kNil;
  };

  void release(std::uint32_t index) {
    losses_[index].next = free_;
    free_ = index;
  }
  void drop_first(std::uint32_t session) {
    const std::uint32_t index = first_[session];
    first_[session] = losses_[index].next;
    release(index);
  }

  // By session; kNil: no loss; kDeaf: the session takes no reports.
  std::pmr::vector<std::uint32_t> first_;
  std::pmr::vector<Loss> losses_;
  std::uint32_t free_ = kNil;
};

}  // namespace driftlock
