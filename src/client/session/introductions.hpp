// Introductions: the display texts that a session sends to its node: the client's description, and
// lock names that are longer than a key. A restarted node knows neither. Owned by one thread.
#pragma once

#include <deque>
#include <string>
#include <utility>

#include "src/client/session/outbox.hpp"

namespace driftlock::client {

class Introductions {
 public:
  Introductions(std::string description, Outbox& outbox)
      : description_(std::move(description)), outbox_(outbox) {}

  // Sends all texts again for a new session.
  void begin_session(const LocalTime& now) {
    if (!description_.empty()) tell(LockName(), description_, now);
    for (const auto& [name, full_name] : names_) tell(name, full_name, now);
  }
  // An acquire names a lock. `open`: the node can be told now.
  void name_lock(const Operation& acquire, bool open, const LocalTime& now) {
    constexpr std::size_t kNamesKept = 64;
    for (const auto& known : names_) {
      if (known.first == acquire.name) return;
    }
    names_.emplace_back(acquire.name, acquire.full_name);
    if (names_.size() > kNamesKept) names_.pop_front();
    if (open) tell(acquire.name, acquire.full_name, now);
  }

 private:
  void tell(const LockName& name, const std::string& text, const LocalTime& now) {
    Operation& told = outbox_.add_own_last(wire::Op::kDescribe, now).operation;
    told.name = name;
    told.text = text;
  }

  const std::string description_;
  Outbox& outbox_;
  std::deque<std::pair<LockName, std::string>> names_;  // names already sent, newest last
};

}  // namespace driftlock::client
