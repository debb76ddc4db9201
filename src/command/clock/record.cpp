#include "src/command/clock/record.hpp"

#include <csignal>
#include <cstdio>
#include <ctime>
#include <memory>
#include <vector>

#include "hw/clock/clock_recorder.hpp"
#include "hw/clock/ntp/chrony_source.hpp"
#include "hw/clock/ptp/phc_source.hpp"
#include "hw/clock/ptp/ptp4l_events.hpp"
#include "hw/clock/system_clock_source.hpp"
#include "hw/os/tick_counter.hpp"

namespace driftlock::cli {
namespace {

volatile std::sig_atomic_t interrupted = 0;

void on_interrupt(int) {
  interrupted = 1;
}

Result<std::unique_ptr<ClockSource>> open_source(const std::string& name) {
  if (name == "system") {
    // A recording promises nothing: an unsynchronized clock is worth recording too.
    SystemClockOptions options;
    options.trust_unsynchronized = true;
    return std::unique_ptr<ClockSource>(std::make_unique<SystemClockSource>(options));
  }
  if (name == "chrony") {
    return std::unique_ptr<ClockSource>(std::make_unique<ChronySource>(
        std::make_unique<SystemClockSource>(measured_by_daemon()), ChronyOptions{}));
  }
  if (name.rfind("phc:", 0) != 0) return Error{"no such source: " + name};
  PhcOptions options;
  options.device = name.substr(4);
  auto phc = PhcSource::open(options);
  if (!phc.ok()) return phc.error();
  return std::unique_ptr<ClockSource>(std::move(phc.value()));
}

void pause_for(double seconds) {
  timespec span{};
  span.tv_sec = static_cast<time_t>(seconds);
  span.tv_nsec = static_cast<long>((seconds - static_cast<double>(span.tv_sec)) * 1e9);
  nanosleep(&span, nullptr);
}

void write_sample(std::FILE* out, const ClockSample& sample) {
  std::fprintf(out, "%llu %llu %lld %lld %lld %.6f %d\n",
               static_cast<unsigned long long>(sample.ticks_before),
               static_cast<unsigned long long>(sample.ticks_after),
               static_cast<long long>(sample.tai_ns), static_cast<long long>(sample.max_error_ns),
               static_cast<long long>(sample.estimated_error_ns), sample.steering_ppb,
               sample.synchronized ? 1 : 0);
  std::fflush(out);
}

// As comments, so that whoever reads samples passes them by.
void write_events(std::FILE* out, Ptp4lEvents* source, std::vector<Ptp4lEvent>& events) {
  if (source == nullptr) return;
  events.clear();
  source->drain(events);
  for (const Ptp4lEvent& event : events) {
    std::fprintf(out, "# ptp %s %u %lld %lld %.3f\n",
                 event.kind == Ptp4lEvent::Kind::kSync ? "sync" : "delay", event.sequence,
                 static_cast<long long>(event.sent_ns), static_cast<long long>(event.received_ns),
                 event.correction_ns);
  }
}

Result<std::unique_ptr<Ptp4lEvents>> open_events(const std::string& path) {
  if (path.empty()) return std::unique_ptr<Ptp4lEvents>();
  return Ptp4lEvents::listen(path);
}

// Calls `take` at each interval, until it returns false.
template <typename Take>
void repeat(const RecordOptions& options, Take take) {
  std::signal(SIGINT, on_interrupt);
  std::signal(SIGTERM, on_interrupt);
  for (int n = 0; interrupted == 0 && (options.count == 0 || n < options.count); ++n) {
    if (n > 0) pause_for(options.interval_s);
    if (interrupted != 0 || !take()) break;
  }
}

Status record_text(ClockSource& source, const RecordOptions& options) {
  auto monitor = open_events(options.ptp4l_events);
  if (!monitor.ok()) return monitor.error();
  std::vector<Ptp4lEvent> events;
  std::FILE* out =
      options.out == "-" ? stdout : std::fopen(options.out.c_str(), options.append ? "a" : "w");
  if (out == nullptr) return Error{"cannot write " + options.out};
  if (options.append && std::ftell(out) > 0) std::fputc('\n', out);  // a crash may have cut a line
  (void)source.sample();
  std::fprintf(out,
               "# driftlock clock samples, version 1; source %s; ns_per_tick %.12g\n"
               "# ticks_before ticks_after tai_ns max_error_ns estimated_error_ns steering_ppb "
               "synchronized\n",
               source.name().c_str(), nominal_ns_per_tick());
  repeat(options, [&] {
    write_events(out, monitor.value().get(), events);
    const auto sample = source.sample();
    if (sample.ok()) {
      write_sample(out, sample.value());
    } else {
      std::fprintf(out, "# %s\n", sample.error().message.c_str());
    }
    return std::ferror(out) == 0;
  });
  if (out == stdout) return done();
  const bool written = std::ferror(out) == 0;
  return std::fclose(out) == 0 && written ? done() : Error{"cannot write " + options.out};
}

// With the decisions of a node that has the default options.
Status record_compact(ClockSource& source, const RecordOptions& options) {
  if (options.out == "-") return Error{"--compact needs a file: give --out"};
  ClockModelOptions model_options;
  model_options.ns_per_tick = nominal_ns_per_tick();
  model_options.estimator.bank.interval_s = options.interval_s;
  ClockModel model(model_options);
  ClockRecorder recorder(model_options);
  if (Status opened = recorder.append_to(options.out, UINT64_MAX); !opened.ok()) return opened;
  repeat(options, [&] {
    const Result<ClockSample> sample = source.sample();
    ClockTurn turn;
    turn.sample = sample.ok() ? sample.value() : missed_sample(read_ticks());
    take_turn(model, turn);
    recorder.add(turn, source.name(), source.evidence().reference,
                 read_tai_offset_ns(SystemClockOptions{}.default_tai_offset_s));
    return recorder.trouble().empty();
  });
  recorder.close();
  return recorder.trouble().empty() ? done() : Error{recorder.trouble()};
}

}  // namespace

int record_command(const RecordOptions& options) {
  auto source = open_source(options.source);
  const auto record = options.compact ? record_compact : record_text;
  const Status recorded = source.ok() ? record(*source.value(), options) : source.error();
  if (recorded.ok()) return 0;
  std::fprintf(stderr, "driftlock clock record: %s\n", recorded.error().message.c_str());
  return 2;
}

}  // namespace driftlock::cli
