// ResumeTable: which sessions may resume their holds, and which of those holds have no record yet.
// See Suspensions. Owned by one lcore. Its memory is reserved at construction.
#pragma once

#include <cstdint>
#include <memory_resource>
#include <vector>

#include "src/base/time.hpp"
#include "src/wire/resume_time.hpp"

namespace driftlock {

struct UnrecordedHold {
  std::uint64_t token = 0;
  std::uint32_t lock = 0;
  std::uint32_t session = 0;
  Nanoseconds reclaimed_ns = kNever;  // steady time; kNever until the hold is first visited
};

class ResumeTable {
 public:
  ResumeTable(std::uint32_t sessions_max, std::uint32_t holds_max,
              std::pmr::memory_resource* memory)
      : roots_(sessions_max, memory), lacks_record_(sessions_max, memory), unrecorded_(memory) {
    unrecorded_.reserve(holds_max);
  }

  // False until the first such session or record, so that other users pay one comparison.
  [[nodiscard]] bool is_in_use() const { return is_in_use_; }
  void begin_use() { is_in_use_ = true; }

  void session_began(std::uint32_t session, std::uint8_t resume_root) {
    roots_[session] = resume_root;
    lacks_record_[session] = false;
    if (resume_root != 0) begin_use();
  }
  void session_ended(std::uint32_t session) { roots_[session] = 0; }
  [[nodiscard]] bool may_resume(std::uint32_t session) const {
    return is_in_use_ && roots_[session] != 0;
  }
  [[nodiscard]] Nanoseconds within_ns(std::uint32_t session) const {
    return wire::resume_ns_of(roots_[session]);
  }

  [[gnu::noinline]] void add_unrecorded(const UnrecordedHold& hold) {
    if (unrecorded_.size() == unrecorded_.capacity()) return note_unresumable(hold.session);
    unrecorded_.push_back(hold);
  }
  // Calls is_settled(UnrecordedHold&) for a few of the holds, in turn, and removes those for which
  // it returns true.
  template <typename IsSettled>
  void settle_unrecorded(const IsSettled& is_settled) {
    constexpr int kVisitedMax = 64;
    if (cursor_ >= unrecorded_.size()) cursor_ = 0;
    for (int left = kVisitedMax; left > 0 && cursor_ < unrecorded_.size(); --left) {
      if (is_settled(unrecorded_[cursor_])) {
        unrecorded_[cursor_] = unrecorded_.back();
        unrecorded_.pop_back();
      } else {
        ++cursor_;
      }
    }
  }
  // The total of holds that found no room for their record.
  [[nodiscard]] std::uint64_t unresumable() const { return unresumable_; }
  void note_unresumable(std::uint32_t session) {
    ++unresumable_;
    lacks_record_[session] = true;
  }
  // Whether that has happened to the session since it last held nothing.
  [[nodiscard]] bool lacks_record(std::uint32_t session) const {
    return is_in_use_ && lacks_record_[session];
  }
  void note_no_holds(std::uint32_t session) { lacks_record_[session] = false; }

 private:
  bool is_in_use_ = false;
  std::pmr::vector<std::uint8_t> roots_;  // by session: wire::OpenRequest::resume_root
  std::pmr::vector<bool> lacks_record_;
  std::pmr::vector<UnrecordedHold> unrecorded_;
  std::size_t cursor_ = 0;
  std::uint64_t unresumable_ = 0;
};

}  // namespace driftlock
