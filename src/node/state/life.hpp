// Life: the files behind a node's start: its record and its secrets in the state directory, and the
// trace and the fallback horizon outside it. cluster::decide_start() judges them. Owned by the main
// thread, except for the methods that say otherwise.
//
// Invariant: no two processes live in one directory at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "hw/os/descriptor.hpp"
#include "src/base/result.hpp"
#include "src/cluster/start/start.hpp"
#include "src/wire/mac.hpp"

namespace driftlock {

class Life {
 public:
  // The same in every incarnation of the node, so that a holder's ticket is good in the next one.
  struct Secrets {
    SecretKey ticket_key;
    std::uint64_t hash_seed = 0;
  };
  struct Paths {
    std::string directory;
    std::string memory{};  // a directory for a single node's fallback horizon; empty: none
    std::string trace{};   // empty: none
  };

  // Makes the directory and the secrets if they are not there, and stores the record of the start.
  [[nodiscard]] static Result<std::unique_ptr<Life>> begin(
      const Paths& paths, const cluster::StartOptions& options = {});

  [[nodiscard]] const cluster::Start& start() const { return start_; }
  [[nodiscard]] std::uint32_t epoch() const { return start_.epoch; }
  [[nodiscard]] const Secrets& secrets() const { return secrets_; }
  [[nodiscard]] const std::string& directory() const { return paths_.directory; }
  // The beginning of the paths of this home's files in memory; empty if there is no such place.
  [[nodiscard]] std::string memory_stem() const;

  // These four change or read the next record. caller: any thread.
  void remember(const cluster::Remembered& past);
  // A client knows this later epoch, so the next start must not trust the directory.
  void doubt_past(std::uint64_t epoch);
  [[nodiscard]] std::uint64_t tokens_end() const;
  [[nodiscard]] bool has_unrecorded_news() const;

  // For a restore: the next incarnation begins above both, and does not trust the directory.
  [[nodiscard]] Status go_on_above(std::uint32_t epoch, std::uint64_t tokens_end);
  // See LifeRecord::cover(); this adds the uptime. Returns when the record is on the disk. caller:
  // the horizon thread, or main when that has ended.
  [[nodiscard]] Status record_horizon(const LeaseHorizon& horizon, cluster::RecordTime now,
                                      bool ends = false);
  // See cluster::SingleNode. caller: any one thread.
  [[nodiscard]] Status record_fallback_horizon(TaiInstant horizon, TaiInstant now) const;

 private:
  Life(Paths paths, Descriptor lock);
  [[nodiscard]] Status decide(const cluster::StartOptions& options);
  [[nodiscard]] Status read_secrets();
  [[nodiscard]] Status store();

  const Paths paths_;
  const Descriptor lock_;  // flock()ed for as long as this lives
  cluster::Start start_;
  Secrets secrets_;
  mutable std::mutex mutex_;  // guards the two records, and is never held during a write
  cluster::LifeRecord next_;
  cluster::LifeRecord stored_;
};

}  // namespace driftlock
