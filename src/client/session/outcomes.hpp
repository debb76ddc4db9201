// Outcomes: what a session has to tell its program, answers and events, each in the order in which
// they came. Owned by one thread.
#pragma once

#include <list>
#include <utility>

#include "src/base/block_cache.hpp"
#include "src/client/operation.hpp"

namespace driftlock::client {

class Outcomes {
 public:
  explicit Outcomes(BlockCache& memory) : completions_(memory), events_(memory) {}

  void add(Completion&& completion) { completions_.push_back(std::move(completion)); }
  // The caller fills in the rest.
  Completion& add(OperationId id, wire::Op op, Verdict verdict, Nanoseconds took_ns) {
    if (op == wire::Op::kPlace) op = wire::Op::kAcquire;  // see Outbox::end_wait()
    // Copying is quicker than zeroing. It is never destroyed: a client may run during exit().
    static const Completion& kBlank = *new Completion;
    Completion& completion = completions_.emplace_back(kBlank);
    completion.id = id;
    completion.op = op;
    completion.verdict = verdict;
    completion.reply.op = op;
    completion.took_ns = took_ns;
    return completion;
  }
  void tell(const Event& event) { events_.push_back(event); }
  void tell_revoked(std::uint64_t token) {
    tell({.kind = EventKind::kRevoked, .status = wire::Status::kRevoked, .token = token});
  }

  [[nodiscard]] bool has_completion() const { return !completions_.empty(); }
  [[nodiscard]] bool next(Completion& completion) { return take(completions_, completion); }
  // Splices each completion for which keep(completion) is true onto `to`, which must use the same
  // allocator. `keep` may add completions.
  template <typename Keep>
  void pass_on(CachedList<Completion>& to, Keep&& keep) {
    while (!completions_.empty()) {
      if (keep(completions_.front())) {
        to.splice(to.end(), completions_, completions_.begin());
      } else {
        completions_.pop_front();
      }
    }
  }
  [[nodiscard]] bool next(Event& event) { return take(events_, event); }

 private:
  template <typename Outcome>
  [[nodiscard]] static bool take(CachedList<Outcome>& from, Outcome& outcome) {
    if (from.empty()) return false;
    outcome = std::move(from.front());
    from.pop_front();
    return true;
  }

  CachedList<Completion> completions_;
  CachedList<Event> events_;
};

}  // namespace driftlock::client
