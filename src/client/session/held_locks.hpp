// HeldLocks: the locks that a session holds, from their grant to their release, keyed by current
// token. A conversion gives a hold another token, which its holder may not have heard of yet:
// former tokens stay valid as aliases. Owned by one thread.
#pragma once

#include <cstdint>
#include <deque>
#include <list>
#include <memory>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "src/base/id_list.hpp"
#include "src/client/lease_view.hpp"
#include "src/client/local_time.hpp"
#include "src/client/operation.hpp"
#include "src/client/session/hold_times.hpp"
#include "src/client/session/outcomes.hpp"
#include "src/wire/hold_digest.hpp"

namespace driftlock::client {

// What a node has been told of a lock that was granted early and taken without asking.
enum class EarlyUse : std::uint8_t {
  kNone,     // it is an ordinary hold
  kUntold,   // a keep request is due at HeldLock::confirm_at_ns
  kTelling,  // its keep is under way
};

struct HeldLock {
  wire::AcquireRequest record;
  std::uint64_t ticket = 0;
  std::uint32_t depth = 1;       // how often it was taken
  std::uint32_t depth_here = 0;  // the part of `depth` that the node lost in its restart
  std::uint32_t releasing = 0;   // releases asked for and not answered
  Nanoseconds since_local_ns = 0;
  std::shared_ptr<LockView> view;
  OperationId adopted_by = 0;  // the reclaim, while `adopting`
  bool adopting = false;       // being reclaimed; still under the former owner's lease
  bool lowered = false;        // a downgrade to shared was sent and not refused
  EarlyUse early = EarlyUse::kNone;
  Nanoseconds confirm_at_ns = kNever;
  std::uint32_t used_after_us = 0;
  std::uint32_t granted_under = 0;    // the map version in its grant; 0: not known
  std::uint32_t reclaimed_under = 0;  // the map version in the answer to its last reclaim
  std::uint32_t moved_under = 0;      // see MovingLock
};

// A lock on its way from one owner's session to another's.
struct MovingLock {
  wire::AcquireRequest record;
  std::uint64_t token = 0;
  std::uint64_t ticket = 0;
  std::uint32_t depth = 1;
  Nanoseconds since_local_ns = 0;
  std::shared_ptr<LockView> view;
  std::vector<std::uint64_t> former_tokens = {};  // its holder may use them
  bool asked_before = false;                      // its release was already sent to an owner
  std::uint32_t moved_under = 0;  // the first map that showed the client its slot's epoch
};

class HeldLocks {
 public:
  using Map = IdList<HeldLock>;

  explicit HeldLocks(Outcomes& outcomes) : outcomes_(outcomes) {}

  // Finds a hold by its current token.
  [[nodiscard]] HeldLock* find(std::uint64_t token) {
    const auto found = held_.find(token);
    return found == held_.end() ? nullptr : &found->second;
  }
  [[nodiscard]] const HeldLock* find(std::uint64_t token) const {
    const auto found = held_.find(token);
    return found == held_.end() ? nullptr : &found->second;
  }
  // Like find(), for a caller that visits the holds in the order in which they were added.
  [[nodiscard]] const HeldLock* find_in_order(std::uint64_t token) const {
    const auto found = held_.find(token);
    if (found == held_.end()) return nullptr;
    prefetch_after(found);
    return &found->second;
  }
  void prefetch_after(Map::const_iterator hold) const {
    held_.prefetch_after(hold);
    if (++hold != held_.end()) prefetch_node(*hold->second.view);
  }
  [[nodiscard]] bool contains(std::uint64_t token) const { return held_.contains(token); }
  [[nodiscard]] std::size_t size() const { return held_.size(); }
  [[nodiscard]] bool empty() const { return held_.empty(); }
  [[nodiscard]] HoldDigest digest() const;  // without early grants that the node takes for unused
  [[nodiscard]] Map::iterator begin() { return held_.begin(); }
  [[nodiscard]] Map::iterator end() { return held_.end(); }
  [[nodiscard]] Map::const_iterator begin() const { return held_.begin(); }
  [[nodiscard]] Map::const_iterator end() const { return held_.end(); }

  // Records a grant. A token that is already held means re-entry.
  std::shared_ptr<LockView> grant(const wire::AcquireRequest& record, wire::Grant grant,
                                  const std::shared_ptr<LeaseView>& lease, const LocalTime& now,
                                  std::uint32_t map_version = 0);
  HeldLock& add(const MovingLock& lock);
  void erase(std::uint64_t token) {
    const auto found = held_.find(token);
    if (found != held_.end()) erase(found);
  }
  Map::iterator erase(Map::iterator at) {
    if (at->second.early != EarlyUse::kNone) --early_;
    digest_ -= digest_of_hold(at->first);
    return held_.erase(at);
  }
  void expect_grant(std::uint64_t token) const { held_.prefetch_index(token); }
  // Counts a release that the program asks for. Null if the lock is not held.
  const HeldLock* begin_release(std::uint64_t token);
  // Removes a hold after its last release.
  void end(std::uint64_t token);
  // Call before end() if an acquire of the lock is unanswered. If the node processed the acquire
  // first, it still has the hold, in its old mode.
  void expect_again(std::uint64_t token);
  // The session is over: nothing is held any more.
  void lose_all();
  // Only tells the program that nothing is held any more.
  void lose_views();

  // The current token of what was granted under `token`.
  [[nodiscard]] std::uint64_t newest(std::uint64_t token) const {
    for (const auto& [before, later] : reissued_) {
      if (before == token) token = later;
    }
    return token;
  }
  // A conversion was granted: the same lock under another token, and perhaps in another mode.
  std::shared_ptr<LockView> convert(std::uint64_t token, wire::Mode mode, const wire::Grant& to);
  [[nodiscard]] MovingLock moving(std::uint64_t token, const HeldLock& held) const;

  // Once a downgrade is sent, other clients may hold the lock shared. So a reclaim before the
  // answer must ask for a shared hold. A refusal restores the mode.
  void note_lowered(const wire::Request& record, bool asked);
  // Releases one level locally if the node has lost the depth. Only the last release is sent.
  [[nodiscard]] bool release_here(const Operation& operation);

  void revoke(std::uint64_t token);
  // The notice of a take-over is sent once, and may arrive before the grant that it revokes.
  void hear_revoked(std::uint64_t token);
  void revoke_heard_before();

  // Notes that a lock was taken from an early grant, without a request.
  void note_early_use(std::uint64_t token, Nanoseconds confirm_at_ns, Nanoseconds used_after_ns);
  void forget_early_use(HeldLock& held) {
    DRIFTLOCK_ASSERT(held.early != EarlyUse::kNone && early_ > 0);
    held.early = EarlyUse::kNone;
    held.confirm_at_ns = kNever;
    --early_;
  }
  [[nodiscard]] bool any_early() const { return early_ > 0; }
  // Whether an early grant of a requested lock must be confirmed before the operation is sent.
  [[nodiscard]] bool confirms_first(const Operation& operation) const;
  // Whether a requested lock must be reclaimed first: its depth at the node depends on the order of
  // the reclaim and the acquire.
  [[nodiscard]] bool takes_up_first(const Operation& operation) const;
  void begin_adoption(HeldLock& held);
  // Call it while no lock is being adopted.
  void forget_adoptions() {
    if (!adopted_names_.empty()) adopted_names_ = {};
  }

  void note_release_sent(const wire::Request& record, const LocalTime& now);
  // The predicted hold time; 0 = not known.
  [[nodiscard]] Nanoseconds predicted_hold(const wire::Request& record) const {
    return hold_times_.predict(key_text(record), record.namespace_id);
  }
  [[nodiscard]] HoldTimes& hold_times() { return hold_times_; }

 private:
  static constexpr std::size_t kReissuedMax = 64;
  static constexpr std::size_t kSpareViewsMax = 1024;

  [[nodiscard]] bool is_consistent() const;
  static std::string_view key_text(const wire::Request& record) {
    const std::span<const std::uint8_t> key = record.key_bytes();
    return {reinterpret_cast<const char*>(key.data()), key.size()};
  }
  [[nodiscard]] std::shared_ptr<LockView> new_view(const std::shared_ptr<LeaseView>& lease);
  void note_reissued(std::uint64_t token, std::uint64_t later);

  Outcomes& outcomes_;
  HoldTimes hold_times_;
  BlockCache memory_;
  Map held_{memory_};
  CachedList<std::shared_ptr<LockView>> spare_views_{memory_};  // of released locks, oldest first
  HoldDigest digest_ = 0;
  std::size_t early_ = 0;  // the number of holds with an EarlyUse
  // Old token to new token, oldest first.
  std::deque<std::pair<std::uint64_t, std::uint64_t>> reissued_;
  std::deque<std::uint64_t> revoked_before_grant_;  // tokens whose grant was not known here yet
  std::deque<std::uint64_t> ended_exclusive_;       // see expect_again()
  // Hashes of the names that were adopted lately, so that other acquires need not read all holds.
  std::unordered_set<std::uint64_t> adopted_names_;
};

// Whether the operation asks for the lock, alone or in a group.
[[nodiscard]] bool asks_for(const Operation& operation, const wire::AcquireRequest& named);

}  // namespace driftlock::client
