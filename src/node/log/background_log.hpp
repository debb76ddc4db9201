// BackgroundLog: for a thread that has deadlines. While the object lives, log_line() on the thread
// that created it only queues the line, so a stalled reader of the log cannot block that thread.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "src/node/log/log.hpp"

namespace driftlock {

class BackgroundLog {
 public:
  static constexpr std::size_t kWaitingMax = 16384;  // more than a burst of log.grants

  // Starts a thread. The destructor waits until that thread has written all lines.
  BackgroundLog();
  ~BackgroundLog();
  BackgroundLog(const BackgroundLog&) = delete;
  BackgroundLog& operator=(const BackgroundLog&) = delete;

  [[nodiscard]] static BackgroundLog* of_this_thread();  // null if it has none

  // If kWaitingMax lines wait already, the line is dropped. The log says how many were.
  void add(LogLevel level, std::string_view message, std::span<const LogField> fields);

 private:
  struct WaitingLine {
    LogLevel level = LogLevel::kInfo;
    std::string message;
    std::vector<LogField> fields;
  };

  void run(const std::stop_token& stopping);

  std::mutex mutex_;  // guards waiting_ and dropped_
  std::condition_variable_any added_;
  std::vector<WaitingLine> waiting_;
  std::size_t dropped_ = 0;
  std::jthread thread_;  // last, so that it ends first
};

}  // namespace driftlock
