#include "src/node/kept/kept_thread.hpp"

#include <poll.h>
#include <pthread.h>

#include <chrono>
#include <ctime>
#include <fstream>
#include <utility>

#include "src/base/text_hash.hpp"
#include "src/node/lcore/engine_access.hpp"
#include "src/node/log/log.hpp"

namespace driftlock {
namespace {

using std::chrono::milliseconds;

// An lcore on DPDK does not wake this thread. The thread checks often only while
// locks are being kept.
constexpr milliseconds kBusyInterval{1};
constexpr milliseconds kIdleInterval{20};
constexpr milliseconds kBusyFor{2000};

cluster::Uptime uptime() {
  static const std::uint64_t kBoot = [] {
    std::ifstream file("/proc/sys/kernel/random/boot_id");
    std::string id;
    return file >> id ? TextHash().add(id).value() : 0;
  }();
  timespec up{};
  clock_gettime(CLOCK_BOOTTIME, &up);
  return {kBoot, up.tv_sec * kSecond + up.tv_nsec};
}

}  // namespace

KeptThread::KeptThread(std::string directory, const Lcores& lcores, const Bell& news,
                       cluster::KeptContent before, std::function<ClockReading()> now)
    : directory_(std::move(directory)),
      news_(news),
      file_(engines_of(lcores), std::move(before), uptime, std::move(now)),
      thread_([this](const std::stop_token& stopping) { run(stopping); }) {}

void KeptThread::run(const std::stop_token& stopping) {
  pthread_setname_np(pthread_self(), "kept");
  auto busy_until = std::chrono::steady_clock::now() + kBusyFor;
  while (!stopping.stop_requested()) {
    const auto now = std::chrono::steady_clock::now();
    if (turn()) busy_until = now + kBusyFor;
    const milliseconds pause = now < busy_until ? kBusyInterval : kIdleInterval;
    pollfd bell{news_.descriptor(), POLLIN, 0};
    if (poll(&bell, 1, static_cast<int>(pause.count())) > 0) news_.reset();
  }
}

bool KeptThread::turn() {
  const bool lacked_room = file_.lacks_room();
  const std::optional<cluster::KeptWrite> content = file_.turn();
  if (file_.lacks_room() && !lacked_room) log_line(LogLevel::kError, cluster::kNoRoomForKeptText);
  if (!content) return false;
  const Status written = write_kept_file(directory_, *content);
  file_.written(written.ok());
  if (std::exchange(has_failed_, !written.ok()) != written.ok()) return written.ok();
  if (written.ok()) {
    log_line(LogLevel::kInfo, "kept locks are stored again");
  } else {
    log_line(LogLevel::kError, "kept locks cannot be stored",
             {{"trouble", written.error().message}});
  }
  return written.ok();
}

}  // namespace driftlock
