#include "src/node/threads/local_cluster_thread.hpp"

#include <poll.h>

#include <chrono>
#include <fstream>
#include <utility>

#include "hw/os/monotonic_time.hpp"
#include "src/base/text_hash.hpp"
#include "src/node/lcore/engine_access.hpp"
#include "src/node/log/log.hpp"
#include "src/node/state/kept_file_io.hpp"

namespace driftlock {

using std::chrono::milliseconds;

LocalClusterThread::LocalClusterThread(Parts parts, cluster::SingleStart start)
    : ClusterThread(parts.bell, parts.now, 0),
      parts_(std::move(parts)),
      node_(std::move(start), engines_of(parts_.lcores), *this) {}

void LocalClusterThread::start() {
  do {
    turn();
  } while (node_.wait() == Duration::zero());
  cluster::BarrierTask gauges_are_set;
  for (const auto& lcore : parts_.lcores) lcore->shard->ask(gauges_are_set);
  publish();
  ClusterThread::start();
}

// Nobody can take the slots over, so the node has no ownership lease that could lapse.
void LocalClusterThread::complete(ClusterReport& report) const {
  report.serving = true;
  report.trouble = parts_.disk_trouble();
}

cluster::Uptime LocalClusterThread::uptime() const {
  static const std::uint64_t kBoot = [] {
    std::ifstream file("/proc/sys/kernel/random/boot_id");
    std::string id;
    return file >> id ? TextHash().add(id).value() : 0;
  }();
  return {kBoot, boottime_ns()};
}

void LocalClusterThread::log(const cluster::Note& note) {
  log_line(LogLevel::kError, note.text);
}

std::uint64_t LocalClusterThread::changes() const {
  return sum_of(parts_.lcores, [](const Lcore& each) { return each.engine->kept().changes(); });
}

void LocalClusterThread::turn() {
  changes_seen_ = changes();
  if (outcome_.valid() && outcome_.wait_for(milliseconds(0)) == std::future_status::ready)
    take_outcome();
  std::optional<cluster::KeptWrite> write = node_.turn();
  if (!write) return;
  busy_until_ = UpInstant{uptime().up_ns} + std::chrono::seconds(2);
  std::promise<Status> outcome;
  outcome_ = outcome.get_future();
  writer_ = std::jthread([this, write = *std::move(write), outcome = std::move(outcome)]() mutable {
    outcome.set_value(write_kept_file(parts_.life.directory(), write));
    parts_.bell.ring();
  });
}

void LocalClusterThread::take_outcome() {
  const Status written = outcome_.get();
  node_.written(written.ok());
  if (std::exchange(has_failed_, !written.ok()) != written.ok()) return;
  if (written.ok()) return log_line(LogLevel::kInfo, "kept locks are stored again");
  log_line(LogLevel::kError, "kept locks cannot be stored", {{"trouble", written.error().message}});
}

// Lcores that do not ring are checked often only while locks are being kept.
bool LocalClusterThread::rest() {
  if (stops_) return false;
  UpInstant now{uptime().up_ns};
  for (const UpInstant until = now + node_.wait(); now < until; now = {uptime().up_ns}) {
    const Duration nap =
        !parts_.polls_lcores ? until - now : Duration(milliseconds(now < busy_until_ ? 1 : 20));
    pollfd bell{parts_.bell.descriptor(), POLLIN, 0};
    if (poll(&bell, 1, static_cast<int>((nap.count() + kMillisecond - 1) / kMillisecond)) > 0) {
      parts_.bell.reset();
      break;
    }
    if (changes() != changes_seen_) break;
  }
  return true;
}

}  // namespace driftlock
