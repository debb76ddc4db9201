// ClockThread: samples a source at each interval, feeds the model, publishes the snapshot that the
// lcores read. start() and stop() by the main thread; report() by any control thread.
#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "hw/clock/clock_recorder.hpp"
#include "hw/clock/clock_segment.hpp"
#include "hw/clock/clockbound_writer.hpp"
#include "src/base/seqlock.hpp"
#include "src/clock/clock_model.hpp"
#include "src/clock/published_steps.hpp"
#include "src/clock/source.hpp"
#include "src/node/config/options.hpp"

namespace driftlock {

struct ClockReport {
  std::string source;
  std::string trouble;            // why the source could not be read the last time; empty: it could
  ClockStatus status;             // at the latest sample
  ClockEvidence evidence;         // what the latest sample's error rests on
  Nanoseconds tai_offset_ns = 0;  // TAI - UTC
  std::vector<SourceState> choices;  // the configured source first; may be empty
  std::uint64_t reference_changes = 0;
  std::string recording_trouble;

  using Moment = std::optional<std::chrono::steady_clock::time_point>;
  Moment state_since;
  Moment synchronized_since;  // SYNC, with nothing but SUSPECT in between
  Moment last_accepted;
  Moment last_suspicious;
  Moment last_step;
};

class ClockThread {
 public:
  // `each_turn` runs after every sample, for devices that need periodic service.
  ClockThread(const Options::Clock& options, std::unique_ptr<ClockSource> source,
              std::function<void()> each_turn);
  ~ClockThread();
  ClockThread(const ClockThread&) = delete;
  ClockThread& operator=(const ClockThread&) = delete;

  // The segments and the recording that the options name; before start().
  [[nodiscard]] Status open_outputs(const Options::Clock& options);
  // Changes every snapshot between own() and published(); before start().
  void adjust_by(std::function<void(ClockSnapshot&)> adjust) { adjust_ = std::move(adjust); }
  // See PublishedSteps::continue_from(); before start().
  void continue_from(std::function<Interval()> expected);
  void start();  // the first sample is taken before it returns
  void stop();

  [[nodiscard]] const Seqlock<ClockSnapshot>& published() const { return published_; }
  // What this node's source alone says.
  [[nodiscard]] const Seqlock<ClockSnapshot>& own() const { return own_; }
  [[nodiscard]] ClockReading now() const;
  [[nodiscard]] ClockReport report() const;
  [[nodiscard]] std::string recent_recording() const { return recorder_.recent(); }

 private:
  void run(const std::stop_token& stopping);
  void turn();
  [[nodiscard]] bool was_disrupted();
  void publish(ClockSnapshot snapshot, Nanoseconds tai_offset_ns);
  void tell_recording(const std::string& trouble) const;
  void tell_change(ClockState before, const std::string& trouble);
  void tell_evidence(const ClockEvidence& evidence);

  const Nanoseconds interval_ns_;
  const std::int64_t default_tai_offset_s_;
  const std::unique_ptr<ClockSource> source_;
  const std::function<void()> each_turn_;
  const std::string vmclock_;                       // empty: there is none
  std::optional<std::uint64_t> disruption_marker_;  // clock thread
  ClockModel model_;                                // clock thread
  std::function<void(ClockSnapshot&)> adjust_;
  PublishedSteps steps_;
  Seqlock<ClockSnapshot> own_;        // writer: clock thread; readers: any
  Seqlock<ClockSnapshot> published_;  // writer: clock thread; readers: any
  std::unique_ptr<ClockSegmentWriter> segment_;
  std::unique_ptr<ClockBoundWriter> clockbound_;
  ClockRecorder recorder_;
  ClockState told_ = ClockState::kLost;
  bool has_started_ = false;  // the first samples have had their time to agree
  mutable std::mutex mutex_;
  std::condition_variable_any wake_;
  ClockReport report_;  // guarded by mutex_
  std::jthread thread_;
};

}  // namespace driftlock
