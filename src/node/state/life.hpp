// Life: what a node must remember from one start to the next: its epoch, which rises at every
// start; how far its fencing tokens have come; the lease horizon, past which no lease has been
// promised; its own secrets; and its home, which shows that the next incarnation uses the same
// directory. Owned by the main thread, except for record_horizon(). Invariant: an epoch or a
// horizon is on the disk before anything is promised under it, and no two processes live in one
// directory at a time.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "src/base/result.hpp"
#include "src/base/time.hpp"
#include "src/cluster/member/member_options.hpp"
#include "src/cluster/single/token_start.hpp"
#include "src/cluster/steady_time.hpp"
#include "src/lock/failover/horizon_plan.hpp"
#include "src/node/state/past.hpp"
#include "src/wire/mac.hpp"

namespace driftlock {

class Life {
 public:
  // The same in every incarnation of the node, so that a holder's ticket is good in the next one.
  struct Secrets {
    SecretKey ticket_key;
    std::uint64_t hash_seed = 0;
  };

  // `standby`: a directory in memory, for a single node's record_standby(). Makes the directory and
  // the secrets if they are not there, and records the new epoch, or epochs: each lcore has one of
  // its own, epoch() and up.
  [[nodiscard]] static Result<std::unique_ptr<Life>> begin(const std::string& directory,
                                                           std::uint32_t lcores = 1,
                                                           const std::string& standby = "",
                                                           const PastOptions& past = {});
  ~Life();
  Life(const Life&) = delete;
  Life& operator=(const Life&) = delete;

  [[nodiscard]] std::uint32_t epoch() const { return epoch_; }
  [[nodiscard]] const Secrets& secrets() const { return secrets_; }
  // The latest lease ends of earlier incarnations; kLongAgo if there are none.
  [[nodiscard]] const LeaseHorizon& leases_before() const { return horizon_before_; }
  // The same, with the leases that a single node cannot date without its clock.
  [[nodiscard]] EarlierLeases earlier_leases() const;

  // Why the directory was not trusted; empty if it was. On a single node, epoch() and
  // earlier_leases() allow for that.
  [[nodiscard]] const std::string& why_past_unknown() const { return why_unknown_; }
  // Whether the node waits for that reason. In a cluster, the store and the peers know the past.
  [[nodiscard]] bool waits_for_unknown_past() const {
    return !why_unknown_.empty() && !past_.in_cluster;
  }
  // See cluster::Incarnation and cluster::SingleStart.
  [[nodiscard]] bool may_be_outdated() const { return may_be_outdated_; }
  [[nodiscard]] std::uint32_t epochs_skipped() const { return epochs_skipped_; }
  [[nodiscard]] const cluster::TokenStart& token_start() const { return token_start_; }
  // Above all tokens that the node knows of. caller: any thread.
  [[nodiscard]] std::uint64_t tokens_end() const {
    return tokens_end_.load(std::memory_order_relaxed);
  }
  // The directory was trusted, though nothing outside it confirms that it is the newest.
  [[nodiscard]] bool past_unconfirmed() const { return unconfirmed_; }
  // A client knows this later epoch, so the next start must not trust the directory. See
  // remember().
  void doubt_past(std::uint64_t epoch);
  // For a restore: the next incarnation begins above both, and does not trust the directory.
  [[nodiscard]] Status go_on_above(std::uint32_t epoch, std::uint64_t tokens_end);

  // What the clock would show now if it had not been set since the last record. After a reboot the
  // interval has no end. `longest`: the longest possible lease.
  [[nodiscard]] Interval expected_time(Duration longest) const;
  // The clock's steps before that record.
  [[nodiscard]] const cluster::RecentSteps& steps_before() const { return written_before_.steps; }
  // When the last record was written, if that was before this boot; otherwise 0.
  [[nodiscard]] Nanoseconds written_before_boot() const {
    return written_before_.this_boot ? 0 : std::max<Nanoseconds>(written_before_.tai_ns, 0);
  }
  // For the next record_horizon(), by its caller.
  void note_clock(Nanoseconds latest_ns, const cluster::RecentSteps& steps) {
    noted_ = {.latest_ns = latest_ns, .steps = steps};
  }

  // Random; the same in every incarnation that has this directory, in this place, since the machine
  // was started. A copy of the directory has another.
  [[nodiscard]] std::uint64_t home() const { return home_; }
  // The newest map version that an earlier incarnation has seen; 0: none.
  [[nodiscard]] std::uint64_t map_version_before() const { return map_version_before_; }
  // For a single node. If it later founds a cluster, the empty etcd is then no sign of a loss.
  void forget_map() { map_version_ = 0; }

  // The next incarnation's epochs and tokens are higher, even outside the cluster. Written with the
  // next record. caller: the cluster thread.
  void remember(const cluster::Remembered& past);
  [[nodiscard]] bool has_unrecorded_news() const {
    return seen_epoch_.load(std::memory_order_relaxed) > recorded_epoch_ ||
           map_version_.load(std::memory_order_relaxed) > recorded_map_version_ ||
           may_be_outdated_ != is_recorded_outdated_;
  }

  // `horizon` must cover earlier_leases(). `written`: a lower bound on the current time. `ended`:
  // nothing is promised any more. Returns when it is on the disk. caller: the horizon thread, or
  // main when that has ended.
  [[nodiscard]] Status record_horizon(const LeaseHorizon& horizon, Nanoseconds written_tai_ns,
                                      bool ended = false);
  // Records the fallback horizon in memory; see cluster::SingleNode. caller: any one thread.
  [[nodiscard]] Status record_standby(Nanoseconds horizon_tai_ns, Nanoseconds now_tai_ns) const;
  // The beginning of the paths of this home's files in memory; empty if there is no such place.
  [[nodiscard]] std::string memory_stem() const {
    return standby_.empty() ? "" : standby_ + "/" + standby_name();
  }
  [[nodiscard]] const std::string& directory() const { return directory_; }

 private:
  struct Written {
    Nanoseconds tai_ns = kLongAgo;  // lower bound on the time of writing; kLongAgo: unknown
    Nanoseconds up_ns = 0;          // the machine's uptime
    bool this_boot = false;
    Nanoseconds latest_ns = kNever;  // upper bound on the time of writing
    cluster::RecentSteps steps{};
  };
  Life(std::string directory, int lock);
  [[nodiscard]] Status write(const LeaseHorizon& horizon, const Written& written, bool ended,
                             Duration unrecorded = {});
  [[nodiscard]] Status read();
  [[nodiscard]] bool is_declared_new() const;
  [[nodiscard]] Status check_records() const;
  void judge_past();
  void allow_for_lost_tokens(bool has_trace);
  void wait_for_unknown_leases(Nanoseconds wait_ns) {
    unrecorded_ = std::max(unrecorded_, Duration(wait_ns));
  }
  [[nodiscard]] std::string boot() const { return place_.substr(0, place_.find(':')); }
  [[nodiscard]] Status find_home(const std::string& place, std::uint64_t home);
  [[nodiscard]] Status read_secrets();
  [[nodiscard]] std::string standby_name() const;
  [[nodiscard]] bool read_standby();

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
  std::string standby_;    // empty: there is none
  Duration unrecorded_{};  // see EarlierLeases
  PastOptions past_;
  std::uint64_t serial_ = 0;      // of the last record
  Nanoseconds locked_at_ns_ = 0;  // when the lock file was made
  std::string why_unknown_;
  bool unconfirmed_ = false;
  std::atomic<bool> doubted_{false};
  bool doubted_until_joined_ = false;
  std::atomic<bool> may_be_outdated_{false};  // until the node has joined
  bool is_recorded_outdated_ = false;
  std::uint32_t epochs_skipped_ = 0;
  cluster::TokenStart token_start_;
  std::atomic<std::uint64_t> tokens_end_{0};
  Secrets secrets_;
  LeaseHorizon horizon_before_;
  Written written_before_;
  Written noted_;
};

}  // namespace driftlock
