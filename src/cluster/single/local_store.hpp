// LocalStore: the coordinator of a single node, without I/O. Its keys are in memory. Only the kept
// locks also go to a file (kept_file.hpp), so no other request waits for the disk. Owned by the
// SingleNode.
//
// The kept locks' ends are steady times here, and times of day in the file. A node that starts in
// the same boot learns from the file how far its clock was stepped meanwhile. After a reboot it
// cannot tell a step from its downtime, so the downtime does not count.
//
// Invariant: a request that changes a kept lock is answered as applied only once the file has it.
#pragma once

#include <deque>
#include <map>
#include <optional>

#include "src/base/instants.hpp"
#include "src/cluster/coordinator.hpp"
#include "src/cluster/kept/kept_file.hpp"
#include "src/cluster/records/store_keys.hpp"

namespace driftlock::cluster {

class LocalStore final : public Coordinator {
 public:
  static constexpr StoreTraits kTraits{
      .batch_max = 10'000, .obstacle = wire::Obstacle::kDisk, .has_steady_times = true};

  explicit LocalStore(StoreKeys keys) : keys_(std::move(keys)) {}

  // Both fill the store before the first request.
  void put(const std::string& key, std::string value);
  void load(KeptContent file, const ClockNow& now, const Uptime& uptime,
            std::uint32_t epochs_skipped = 0);
  // Takes the next of the file's records. Until the last one, requests about kept locks wait.
  void load_more();
  [[nodiscard]] bool is_loading() const { return !unloaded_.empty(); }

  void begin(const CoordinatorRequest& request) override;
  [[nodiscard]] bool next(CoordinatorAnswer& answer) override;

  // Returns the file's next write, if one is due. The next one needs a call of written() first.
  [[nodiscard]] std::optional<KeptWrite> next_write(const ClockNow& now, const Uptime& uptime);
  void written(bool is_on_disk);

 private:
  using Pairs = std::map<std::string, KeyValue>;

  void erase(const std::string& key);
  void read(const CoordinatorRequest& request, CoordinatorAnswer& answer) const;
  [[nodiscard]] bool is_kept(const std::string& key) const { return key.starts_with(kept_prefix_); }
  [[nodiscard]] bool concerns_kept(const CoordinatorRequest& request) const;
  [[nodiscard]] bool file_is_outdated(const ClockNow& now, const Uptime& uptime) const;

  const StoreKeys keys_;
  const std::string kept_prefix_ = keys_.kept();
  Pairs pairs_;
  std::int64_t revision_ = 1;
  std::uint64_t kept_bytes_ = 0;
  std::vector<std::string> unloaded_;
  Duration file_to_steady_{};
  std::uint32_t epochs_added_ = 0;
  std::vector<CoordinatorRequest> postponed_;
  std::vector<std::string> changes_;  // for the next batch: records and deletions
  std::deque<CoordinatorAnswer> answers_;
  std::vector<CoordinatorAnswer> unwritten_;               // they wait for the next write
  std::optional<std::vector<CoordinatorAnswer>> writing_;  // they wait for the one under way
  KeptBatches batches_;
  Duration file_steps_{};  // of the clock that the file's ends are by
  UpInstant written_at_;   // long ago: this incarnation has no whole file yet
};

}  // namespace driftlock::cluster
