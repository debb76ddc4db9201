// HoldLimits: the locks that have a longest hold. If the program does not extend it in time, the
// lock counts as lost, and is released after the lock delay. The client enforces this, so an
// extension needs no request and the limit survives any change of owner. If the client stands still
// too, its lease ends.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "src/client/operation.hpp"

namespace driftlock::client {

class HoldLimits {
 public:
  enum class Left : std::uint8_t { kNothing, kChanging, kHeld };
  using LeftOf = std::function<Left(const LockName&, std::uint64_t token)>;

  // Call it with every answer, before the program sees that. `namespace_max_ns` is 0 without a
  // limit.
  void take(const Operation& operation, const Completion& answer, Nanoseconds namespace_max_ns,
            Nanoseconds now_ns) {
    if (operation.hold_max_ns != 0 || namespace_max_ns != 0 || !holds_.empty())
      take_grants(operation, answer, namespace_max_ns, now_ns);
  }
  // Starts a longest hold of `max_ns`, unless the hold has one.
  void add(const std::shared_ptr<LockView>& view, const LockName& name, std::uint64_t token,
           Nanoseconds max_ns, Nanoseconds now_ns);
  // Ends a hold after `left_ns`, unless its longest hold ends earlier.
  void shorten(const std::shared_ptr<LockView>& view, const LockName& name, std::uint64_t token,
               Nanoseconds left_ns, Nanoseconds now_ns);
  [[nodiscard]] Nanoseconds due_ns() const { return due_ns_; }
  [[nodiscard]] bool has_ending() const { return ending_ != 0; }
  // If true, only expire() may release the hold.
  [[nodiscard]] bool is_ending(std::uint64_t token) const;
  // Calls lost(token) for each hold that has passed its limit. Returns the releases that are due.
  // A re-entered hold is released one level at a time: a surplus release could take the level of an
  // acquire whose answer is still on its way.
  [[nodiscard]] std::vector<Operation> expire(Nanoseconds now_ns, Nanoseconds lock_delay_ns,
                                              const std::function<void(std::uint64_t)>& lost,
                                              const LeftOf& left_of);

 private:
  struct LimitedHold {
    std::shared_ptr<LockView> view;
    LockName name;
    std::uint64_t token = 0;
    Nanoseconds release_ns = kNever;
    bool is_over = false;
    std::uint64_t reentered_as = 0;  // its token after a conversion that the program gave up
  };
  void take_grants(const Operation& operation, const Completion& answer,
                   Nanoseconds namespace_max_ns, Nanoseconds now_ns);

  std::vector<LimitedHold> holds_;  // released ones stay until the next expire()
  std::size_t sweep_at_ = 0;        // above this many holds, expire() is due at once
  std::size_t ending_ = 0;
  Nanoseconds due_ns_ = kNever;
};

}  // namespace driftlock::client
