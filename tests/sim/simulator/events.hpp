// Events: the world's agenda and its true time, which nobody in it may read. Events of one instant
// happen in the order in which they were planned. Also where the first broken promise is noted, and
// the trace. One thread.
#pragma once

#include <algorithm>
#include <cstdio>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include <map>
#include "tests/sim/simulator/options.hpp"

namespace driftlock::sim {

// TAI at the beginning of every run.
inline constexpr Nanoseconds kStartTai = 1'800'000'000 * kSecond;

class Events {
 public:
  // By client_life: when the lock delay of a client that has truly died is over.
  std::map<std::uint64_t, Nanoseconds> deaths;

  // From then on, no node's bound needs to contain the true time.
  bool source_has_stepped = false;
  // A node with a wrong clock counts a step if it goes over to its peers' time.
  bool step_is_counted = false;

  explicit Events(bool trace) : trace_(trace) {}

  [[nodiscard]] Nanoseconds now_ns() const { return now_ns_; }
  [[nodiscard]] Nanoseconds true_tai() const { return kStartTai + now_ns_; }

  void at(Nanoseconds when_ns, std::function<void()> action) {
    if (free_.empty()) {
      free_.push_back(actions_.size());
      actions_.emplace_back();
    }
    actions_[free_.back()] = std::move(action);
    agenda_.push_back({std::max(when_ns, now_ns_), order_++, free_.back()});
    free_.pop_back();
    std::push_heap(agenda_.begin(), agenda_.end(), Later());
  }
  void after(Nanoseconds delay_ns, std::function<void()> action) {
    at(now_ns_ + delay_ns, std::move(action));
  }

  // Until then, or until `done`, or a promise is broken.
  template <typename Done>
  bool run_until(Nanoseconds end_ns, Done&& done) {
    while (!broken() && !agenda_.empty() && agenda_.front().when_ns <= end_ns) {
      std::pop_heap(agenda_.begin(), agenda_.end(), Later());
      const Entry entry = agenda_.back();
      agenda_.pop_back();
      now_ns_ = entry.when_ns;
      const std::function<void()> action = std::move(actions_[entry.action]);
      free_.push_back(entry.action);
      action();
      if (done()) return true;
    }
    if (!broken()) now_ns_ = std::max(now_ns_, end_ns);
    return false;
  }
  void run_until(Nanoseconds end_ns) {
    run_until(end_ns, [] { return false; });
  }

  void violate(const char* check, std::string message) {
    trace("VIOLATION " + std::string(check) + ": " + message);
    if (broken()) return;
    check_ = check;
    message_ = std::move(message);
  }
  [[nodiscard]] bool broken() const { return !check_.empty(); }
  [[nodiscard]] const std::string& check() const { return check_; }
  [[nodiscard]] const std::string& message() const { return message_; }

  [[nodiscard]] bool tracing() const { return trace_; }
  void trace(const std::string& line) const {
    if (!trace_) return;
    std::printf("%12.6f  %s\n", static_cast<double>(now_ns_) / 1e9, line.c_str());
  }

 private:
  struct Entry {
    Nanoseconds when_ns;
    std::uint64_t order;
    std::size_t action;  // apart, so that the heap moves little
  };
  struct Later {
    bool operator()(const Entry& a, const Entry& b) const {
      return a.when_ns != b.when_ns ? a.when_ns > b.when_ns : a.order > b.order;
    }
  };

  bool trace_;
  Nanoseconds now_ns_ = 0;
  std::uint64_t order_ = 0;
  std::vector<Entry> agenda_;
  std::vector<std::function<void()>> actions_;
  std::vector<std::size_t> free_;
  std::string check_;
  std::string message_;
};

}  // namespace driftlock::sim
