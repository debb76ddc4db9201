// ClockRecorder: keeps the latest turns of a clock in memory, and appends all of them to a file.
// add() by the clock thread, the rest by any control thread. Invariant: add() never waits for the
// disk; a thread of the recorder's does, and catches up from memory after a failure.
#pragma once

#include <condition_variable>
#include <deque>
#include <mutex>
#include <optional>
#include <thread>

#include "src/clock/recording.hpp"

namespace driftlock {

class ClockRecorder {
 public:
  static constexpr std::size_t kMemoryBytes = 1 << 20;

  explicit ClockRecorder(const ClockModelOptions& model);
  ~ClockRecorder() { close(); }
  ClockRecorder(const ClockRecorder&) = delete;
  ClockRecorder& operator=(const ClockRecorder&) = delete;

  // Call once, before add(). At half of `bytes_max` the file is renamed PATH.1, in place of an
  // older one.
  [[nodiscard]] Status append_to(const std::string& path, std::uint64_t bytes_max);
  void add(ClockTurn turn, const std::string& source,
           const std::optional<ClockReference>& reference, Nanoseconds tai_offset_ns);
  // Writes what is left.
  void close();

  // The turns in memory, as a complete recording.
  [[nodiscard]] std::string recent() const;
  // Why the file could not be written the last time; empty: it could.
  [[nodiscard]] std::string trouble() const;

 private:
  void seal();
  void run();
  [[nodiscard]] Status open_file();
  [[nodiscard]] Status write(std::string_view bytes);

  mutable std::mutex mutex_;  // guards all down to trouble_
  std::condition_variable wake_;
  RecordingHeader header_;
  std::optional<RecordingBlock> block_;
  std::uint64_t turns_ = 0;
  ClockReference reference_;  // the latest reference passed to add()
  std::deque<std::string> sealed_;
  std::size_t sealed_bytes_ = 0;
  std::uint64_t blocks_ = 0;  // sealed since the start
  bool closing_ = false;
  std::string trouble_;

  std::string path_;  // this and the next two belong to the writing thread
  std::uint64_t bytes_max_ = 0;
  int file_ = -1;
  std::thread thread_;
};

}  // namespace driftlock
