// Life: what a node must remember from one start to the next: its epoch, which rises at every start
// and stands in the high bits of every fencing token; the lease horizon, past which no lease has
// been promised; its own secrets; and its home, by which the next incarnation is known for one of
// this very directory. Owned by the main thread, but for record_horizon(). Invariant: an epoch or a
// horizon is on the disk before anything is promised under it, and no two processes live in one
// directory at a time.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "src/base/result.hpp"
#include "src/base/time.hpp"
#include "src/lock/failover/lease_horizon.hpp"
#include "src/node/state/past.hpp"
#include "src/wire/mac.hpp"

namespace driftlock {

class Life {
 public:
  // The same in every life of the node, so that a holder's ticket is good in the next one.
  struct Secrets {
    SecretKey ticket_key;
    std::uint64_t hash_seed = 0;
  };

  // `standby`: a directory in memory, for record_standby().
  // Makes the directory and the secrets where they are not there, and records the new epoch, or
  // epochs: each lcore has one of its own, epoch() and up.
  [[nodiscard]] static Result<std::unique_ptr<Life>> begin(const std::string& directory,
                                                           std::uint32_t lcores = 1,
                                                           const std::string& standby = "",
                                                           const PastOptions& past = {});
  ~Life();
  Life(const Life&) = delete;
  Life& operator=(const Life&) = delete;

  [[nodiscard]] std::uint32_t epoch() const { return epoch_; }
  [[nodiscard]] const Secrets& secrets() const { return secrets_; }
  // Leases of the lives before run until then at the latest; kLongAgo: there are none.
  [[nodiscard]] const LeaseHorizon& leases_before() const { return horizon_before_; }

  // Why the directory was not believed; empty: it was. Alone, epoch() and leases_before() allow for
  // it.
  [[nodiscard]] const std::string& why_past_unknown() const { return why_unknown_; }
  [[nodiscard]] const TokenFloor& floor() const { return floor_; }
  // It was believed, though nothing outside it says that it is the newest.
  [[nodiscard]] bool past_unconfirmed() const { return unconfirmed_; }
  // A client knows that epoch: the next start is not to believe the directory. As see_epoch().
  void doubt_past(std::uint64_t epoch);

  // By how much the clock was set ahead since that was written; negative: back. Since the machine
  // was started it is judged by a clock that never steps. longest_ns: no lease was longer.
  [[nodiscard]] Nanoseconds clock_set_ahead(const ClockReading& now, Nanoseconds longest_ns) const;

  // Random; the same in every incarnation that has this directory, in this place, since the machine
  // was started. A copy of the directory has another.
  [[nodiscard]] std::uint64_t home() const { return home_; }
  // The newest map of the cluster's that an incarnation before has seen; 0: none.
  [[nodiscard]] std::uint64_t map_version_before() const { return map_version_before_; }

  // Tokens were given under that epoch, here or elsewhere in the cluster: the next life's are above
  // it, in the cluster or alone. A cluster's map had that version. On the disk with the next
  // record. caller: the cluster thread.
  void see_epoch(std::uint32_t epoch, std::uint64_t map_version) {
    if (epoch > seen_epoch_.load(std::memory_order_relaxed))
      seen_epoch_.store(epoch, std::memory_order_relaxed);
    if (map_version > map_version_.load(std::memory_order_relaxed))
      map_version_.store(map_version, std::memory_order_relaxed);
  }
  [[nodiscard]] bool has_unrecorded_news() const {
    return seen_epoch_.load(std::memory_order_relaxed) > recorded_epoch_ ||
           map_version_.load(std::memory_order_relaxed) > recorded_map_version_;
  }

  // `written`: what time it certainly is. `ended`: nothing is promised any more. Returns when it is
  // on the disk. caller: the horizon thread, or main when that has ended.
  [[nodiscard]] Status record_horizon(const LeaseHorizon& horizon, Nanoseconds written_tai_ns,
                                      bool ended = false);
  // While the disk fails: in memory, where the next incarnation finds it unless the machine has
  // been restarted, or the directory has moved. For that case no lease may be promised further than
  // kStandbyNs from now, and an incarnation that may_have_stood_by() promises nothing for so long.
  [[nodiscard]] Status record_standby(Nanoseconds horizon_tai_ns);
  static constexpr Nanoseconds kStandbyNs = 8 * kSecond;
  [[nodiscard]] bool may_have_stood_by() const { return may_have_stood_by_; }
  [[nodiscard]] const std::string& directory() const { return directory_; }

 private:
  struct Written {
    Nanoseconds tai_ns = kLongAgo;  // it certainly was; kLongAgo: not told
    Nanoseconds up_ns = 0;          // the machine was up for so long
    bool this_boot = false;
  };
  Life(std::string directory, int lock);
  [[nodiscard]] Status write(const LeaseHorizon& horizon, const Written& written, bool ended);
  [[nodiscard]] Status read();
  void judge_past();
  void wait_for_unknown_leases(Nanoseconds wait_ns);
  [[nodiscard]] std::string boot() const { return place_.substr(0, place_.find(':')); }
  [[nodiscard]] Status find_home(const std::string& place, std::uint64_t home);
  [[nodiscard]] Status read_secrets();
  [[nodiscard]] std::string standby_name() const;
  void read_standby();

  const std::string directory_;
  const int lock_;  // flock()ed for as long as this lives
  std::uint32_t epoch_ = 0;
  std::uint32_t last_epoch_ = 0;  // of the last lcore; what the disk remembers
  std::atomic<std::uint32_t> seen_epoch_{0};
  std::atomic<std::uint64_t> map_version_{0};
  std::uint64_t map_version_before_ = 0;
  std::uint32_t recorded_epoch_ = 0;  // of what was seen
  std::uint64_t recorded_map_version_ = 0;
  std::string place_;
  std::uint64_t home_ = 0;
  std::string standby_;             // empty: there is none
  std::string standby_left_;        // what the incarnation before has recorded there
  bool stands_by_ = false;          // something is recorded there
  bool may_have_stood_by_ = false;  // the incarnation before, out of this one's sight
  PastOptions past_;
  std::uint64_t serial_ = 0;      // of the last record
  Nanoseconds locked_at_ns_ = 0;  // when the lock file was made
  std::string why_unknown_;
  bool unconfirmed_ = false;
  std::atomic<bool> doubted_{false};
  bool doubted_until_joined_ = false;
  TokenFloor floor_;
  Secrets secrets_;
  LeaseHorizon horizon_before_;
  Written written_before_;
};

}  // namespace driftlock
