// Prints what the clock's adapters can see of a time daemon: of a real one every 1.2 s, or of its
// model after each step. A step is `-`, or the name of what it switches on or off.
// usage: daemon_view ptp4l SOCKET | chronyd | model-ptp4l[-fixed] STEP... | model-chronyd STEP...
#include <functional>
#include <iostream>
#include <span>
#include <string>
#include <thread>

#include "hw/clock/ntp/chrony_client.hpp"
#include "hw/clock/ptp/pmc_client.hpp"
#include "hw/clock/time_host.hpp"
#include "tests/unit/clock/daemon_models.hpp"

namespace {

using namespace driftlock;
using test::DaemonState;

constexpr Nanoseconds kBetweenNs = 1200 * kMillisecond;

// Both views compare two answers that are kBetweenNs apart.
std::string view(const Result<Ptp4lState>& before, const Result<Ptp4lState>& now) {
  if (!before.ok() || !now.ok()) return "silent";
  const bool follows =
      now->port_state == PtpPortState::kSlave || now->port_state == PtpPortState::kUncalibrated;
  const char* const syncs = now->ingress_ns == 0                    ? "no Sync"
                            : now->ingress_ns == before->ingress_ns ? "an old Sync and offset"
                                                                    : "new Syncs";
  const bool has_false_news =
      now->ingress_ns == before->ingress_ns && now->offset_ns != before->offset_ns;
  return std::string(follows && now->grandmaster_present ? "follows, " : "has no master, ") +
         syncs + (has_false_news ? ", but a new offset" : "");
}

std::string view(const Result<ChronyTracking>& before, const Result<ChronyTracking>& now) {
  constexpr std::uint16_t kNotSynchronized = 3;
  if (!before.ok() || !now.ok()) return "silent";
  if (now->leap_status == kNotSynchronized) return "not synchronized";
  if (now->last_offset_s != before->last_offset_s) return "synchronized, new measurements";
  return now->root_dispersion_s > before->root_dispersion_s
             ? "synchronized, an old measurement, a growing dispersion"
             : "synchronized, an old measurement";
}

template <typename Ask>
[[noreturn]] void watch(Ask ask) {
  for (auto before = ask();;) {
    std::this_thread::sleep_for(std::chrono::nanoseconds(kBetweenNs));
    auto now = ask();
    std::cout << view(before, now) << '\n' << std::flush;
    before = std::move(now);
  }
}

// `run`: advances the model by 0.1 s, and returns its answer.
template <typename Model, typename Run>
void play(std::span<char*> steps, Model& model, test::TimeOrigin& origin, bool& syncs, Run run) {
  origin.is_heard = false;
  for (const std::string step : steps) {
    if (step == "origin") origin.is_heard = !origin.is_heard;
    if (step == "syncs") syncs = !syncs;
    if (step == "daemon" && std::exchange(model.state, DaemonState::kDead) == DaemonState::kDead)
      model.restart();
    for (int i = 0; i < 100; ++i) static_cast<void>(run());
    const auto before = run();
    for (int i = 1; i < kBetweenNs / (100 * kMillisecond); ++i) static_cast<void>(run());
    std::cout << view(before, run()) << '\n';
  }
}

}  // namespace

int main(int argc, char** argv) {
  const std::span arguments(argv, argc);
  const std::string what = argc > 1 ? arguments[1] : "";
  Random random(1);
  test::ModelClock clock;
  test::TimeOrigin origin{.delay_ns = 50e3};
  if (what == "ptp4l" && argc == 3) {
    const auto link =
        this_host().ptp4l({.socket_path = arguments[2], .domain{}, .transport_specific{}});
    watch([&] { return link->ask(kSecond); });
  } else if (what == "chronyd") {
    const auto link = this_host().chronyd({});
    watch([&] { return link->tracking(kSecond); });
  } else if (what.starts_with("model-ptp4l")) {
    test::Ptp4lModel model({.has_fixed_roles = what.ends_with("fixed"), .only_measures = true},
                           clock, origin, random);
    Nanoseconds now_ns = 0;
    play(arguments.subspan(2), model, origin, model.hears_syncs, [&] {
      model.run(0.1, now_ns += 100 * kMillisecond);
      return model.answer();
    });
  } else if (what == "model-chronyd") {
    test::ChronydModel model({.poll_log2_s = 0}, clock, origin, random);
    bool unused = false;
    play(arguments.subspan(2), model, origin, unused, [&] {
      model.run(0.1);
      return model.tracking();
    });
  } else {
    std::cerr << "usage: see daemon_view.cpp\n";
    return 2;
  }
}
