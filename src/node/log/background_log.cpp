#include "src/node/log/background_log.hpp"

#include <pthread.h>

#include <utility>

namespace driftlock {
namespace {

thread_local BackgroundLog* own_log = nullptr;

}  // namespace

BackgroundLog::BackgroundLog()
    : thread_([this](const std::stop_token& stopping) { run(stopping); }) {
  own_log = this;
}

BackgroundLog::~BackgroundLog() {
  own_log = nullptr;
}

BackgroundLog* BackgroundLog::of_this_thread() {
  return own_log;
}

void BackgroundLog::add(LogLevel level, std::string_view message,
                        std::span<const LogField> fields) {
  const std::lock_guard lock(mutex_);
  if (waiting_.size() == kWaitingMax) {
    ++dropped_;
    return;
  }
  waiting_.push_back({level, std::string(message), {fields.begin(), fields.end()}});
  added_.notify_one();
}

void BackgroundLog::run(const std::stop_token& stopping) {
  pthread_setname_np(pthread_self(), "log");
  std::unique_lock lock(mutex_);
  while (true) {
    added_.wait(lock, stopping, [this] { return !waiting_.empty(); });
    if (waiting_.empty()) return;
    const std::vector<WaitingLine> lines = std::exchange(waiting_, {});
    const std::size_t dropped = std::exchange(dropped_, 0);
    lock.unlock();
    for (const WaitingLine& line : lines) log_line(line.level, line.message, line.fields);
    if (dropped != 0) {
      log_line(LogLevel::kWarning, "the log's reader was too slow",
               {{"lines_dropped", std::to_string(dropped)}});
    }
    lock.lock();
  }
}

}  // namespace driftlock
