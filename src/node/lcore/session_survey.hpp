// SessionSurvey: a task that walks through an lcore's sessions and notes those worth reporting,
// with what they hold. Like all tasks it allocates nothing while it runs.
#pragma once

#include <algorithm>
#include <array>
#include <string_view>
#include <vector>

#include "src/node/lcore/lcore.hpp"

namespace driftlock {

// A text truncated to a fixed capacity.
class ShortText {
 public:
  void assign(std::string_view text) {
    length_ = std::min(text.size(), bytes_.size());
    std::copy_n(text.begin(), length_, bytes_.begin());
  }
  [[nodiscard]] std::string_view view() const { return {bytes_.data(), length_}; }

  std::uint16_t namespace_id = 0;  // if it is a lock's name

 private:
  std::array<char, 256> bytes_{};
  std::size_t length_ = 0;
};

// The name of the claim's lock.
void copy_name(const Engine& engine, std::uint32_t claim, ShortText& name);

struct SessionFacts {
  std::uint64_t session_id = 0;
  std::uint64_t client_id = 0;
  Nanoseconds now_ns = 0;
  Nanoseconds heard_ns = kLongAgo;  // its last datagram
  Nanoseconds lease_left_ns = 0;
  Nanoseconds clock_off_ns = 0;  // 0: within what a datagram's delay explains
  ShortText name;
  ShortText description;
  std::array<ShortText, 3> locks;  // the first few; those with waiters first
  std::uint32_t holds = 0;
  std::uint32_t waiters = 0;
  bool has_healthy_waiter = false;
  // An overlong hold: one that goes on, else one that has ended lately.
  Nanoseconds held_ns = 0;
  Nanoseconds predicted_ns = 0;
  Nanoseconds ended_ns = 0;  // 0: it goes on
  bool is_long_awaited = false;
  ShortText overlong_lock;
  // Another client waits for this hold, which is young at this node. If the hold has moved here, it
  // may be much older.
  struct YoungHold {
    std::uint16_t namespace_id = 0;
    ShortText key;
    ShortText name;
    std::uint64_t token = 0;  // 0: there is none
    Nanoseconds long_wait_ns = 0;
  };
  YoungHold young;
};

class SessionSurvey final : public EngineTask {
 public:
  static constexpr std::size_t kNotedMax = 256;  // beside those that are wanted

  // `wanted`: sorted ids of sessions that are noted in any case.
  SessionSurvey(const ProfileTable& profiles, std::vector<std::uint64_t> wanted);

  [[nodiscard]] bool run(Engine& engine, const ClockReading& now) override;
  [[nodiscard]] const std::vector<SessionFacts>& found() const { return found_; }

 private:
  void visit(const Engine& engine, std::uint32_t index, const ClockReading& now);

  const ProfileTable& profiles_;
  const std::vector<std::uint64_t> wanted_;
  std::vector<SessionFacts> found_;
  std::size_t others_ = 0;
  std::size_t young_ = 0;  // noted only for a young hold; kNotedMax too
  std::uint32_t cursor_ = 0;
};

}  // namespace driftlock
