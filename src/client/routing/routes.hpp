// Routes: the program's operations that have no answer yet, oldest first. Each is in a session,
// waits to be sent again, or is deferred. The deferred ones are the newest.
#pragma once

#include <algorithm>

#include "src/base/id_index.hpp"
#include "src/client/session/outbox.hpp"

namespace driftlock::client {

class Link;

enum class Keeping : std::uint8_t {
  kCopy,
  kBorrow,  // the caller keeps the operation unchanged until its completion, or copy_borrowed()
};

class Routed {
 public:
  Routed(OperationId number, const Operation& borrowed, BlockCache& memory)
      : id(number), operation_(&borrowed), copy_(memory) {}
  Routed(const Routed&) = delete;
  Routed& operator=(const Routed&) = delete;

  [[nodiscard]] const Operation& operation() const { return *operation_; }
  // Copies the operation if it is still borrowed.
  Operation& own_operation() {
    if (copy_.empty()) operation_ = &copy_.emplace_back(*operation_);
    return copy_.front();
  }
  [[nodiscard]] Nanoseconds give_up_ns() const { return give_up_at(operation(), submitted_ns); }

  OperationId id;
  Link* link = nullptr;  // null: waits until retry_at_ns
  OperationId there = 0;
  Nanoseconds submitted_ns = 0;
  Nanoseconds retry_at_ns = kNever;
  std::uint64_t sessions_lost = 0;  // the link's count when the operation was submitted
  std::uint32_t redirects = 0;
  std::uint32_t asked_anew = 0;
  std::uint32_t tries = 1;
  bool is_cancelled = false;
  bool was_not_stored = false;  // it has been answered so

 private:
  const Operation* operation_;
  CachedList<Operation> copy_;  // at most one
};
using Route = CachedList<Routed>::iterator;

class Routes {
 public:
  explicit Routes(BlockCache& memory) : all_(memory) {}

  [[nodiscard]] bool empty() const { return all_.empty(); }
  [[nodiscard]] Route begin() { return all_.begin(); }
  [[nodiscard]] Route end() { return all_.end(); }
  [[nodiscard]] Route find(OperationId id) {
    // Only a cancel looks for a route, so the index is brought up to date here.
    for (auto each = end(); each != begin();) {
      if ((--each)->id <= last_indexed_) break;
      by_id_.set(each->id, each);
    }
    if (!empty()) last_indexed_ = all_.back().id;
    const Route* found = by_id_.find(id);
    return found == nullptr ? end() : *found;
  }

  // Requires that ids rise.
  Route add(OperationId id, const Operation& operation, Nanoseconds now_ns,
            Keeping keeping = Keeping::kCopy) {
    DRIFTLOCK_ASSERT_IN_TESTS(empty() || id > all_.back().id);
    const auto routed = all_.emplace(end(), id, operation, all_.get_allocator().cache());
    if (keeping == Keeping::kCopy) routed->own_operation();
    routed->submitted_ns = now_ns;
    if (operation.op == wire::Op::kConvert) ++conversions_;
    return routed;
  }
  void erase(Route routed) {
    if (routed->operation().op == wire::Op::kConvert) --conversions_;
    if (routed->id <= last_indexed_) by_id_.erase(routed->id);
    expect(all_.erase(routed));
  }

  // Requires that `routed` is the newest.
  void defer(Route routed) {
    if (!has_deferred()) first_deferred_ = routed;
  }
  [[nodiscard]] bool has_deferred() const { return first_deferred_ != all_.end(); }
  [[nodiscard]] Nanoseconds deferred_since_ns() const { return first_deferred_->submitted_ns; }
  [[nodiscard]] Route take_deferred() {
    if (const auto next = std::next(first_deferred_); next != end()) {
      prefetch_node(next->operation());
      expect(std::next(next));
    }
    return first_deferred_++;
  }

  void retry_at(Routed& routed, Nanoseconds at_ns) {
    routed.retry_at_ns = at_ns;
    due_ns_ = std::min(due_ns_, at_ns);
  }
  [[nodiscard]] Nanoseconds due_ns() const { return due_ns_; }
  // Calls retry(route), which may erase that route, for each whose retry is due.
  template <typename Retry>
  void for_each_due(Nanoseconds now_ns, Retry&& retry) {
    if (now_ns < due_ns_) return;
    for (auto next = begin(); next != end();) {
      const auto each = next++;
      if (each->link == nullptr && now_ns >= each->retry_at_ns) retry(each);
    }
    due_ns_ = kNever;
    for (const Routed& routed : all_) due_ns_ = std::min(due_ns_, routed.retry_at_ns);
  }
  // An acquire must not overtake a conversion of its lock that waits for a retry: it would take the
  // hold that the conversion is about to change.
  [[nodiscard]] bool is_behind_a_conversion(const Operation& operation) const {
    if (operation.op != wire::Op::kAcquire || conversions_ == 0 || due_ns_ == kNever) return false;
    return std::ranges::any_of(all_, [&operation](const Routed& other) {
      return other.operation().op == wire::Op::kConvert && other.link == nullptr &&
             other.retry_at_ns != kNever && other.operation().name == operation.name;
    });
  }

 private:
  // Routes are mostly visited in order, and a long queue of them does not stay in the cache.
  void expect(Route next) {
    if (next != end()) prefetch_node(*next);
  }

  CachedList<Routed> all_;
  Route first_deferred_ = all_.end();
  IdIndex<Route> by_id_;
  OperationId last_indexed_ = 0;
  std::size_t conversions_ = 0;
  Nanoseconds due_ns_ = kNever;  // no retry is due earlier
};

}  // namespace driftlock::client
