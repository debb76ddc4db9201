// This module under -Dbpf=disabled: whatever would load a program says why it cannot.
#include "bpf/cut_off.hpp"
#include "bpf/probe.hpp"
#include "bpf/run_queue.hpp"

namespace driftlock {
namespace {

Error left_out() {
  return Error{
      "this build has no eBPF, which the probe, AF_XDP and --cut-off need: build with "
      "-Dbpf=enabled"};
}

}  // namespace

Result<std::unique_ptr<Probe>> Probe::attach(const std::string&, const ProbeOptions&) {
  return left_out();
}
Result<std::unique_ptr<Probe>> Probe::steer(const SteeringTarget&, const ProbeOptions&) {
  return left_out();
}
Result<std::unique_ptr<SteeringStub>> SteeringStub::make() {
  return left_out();
}
Result<std::unique_ptr<PortSteering>> PortSteering::attach(const SteeringTarget&) {
  return left_out();
}
Result<std::unique_ptr<RunQueueWatch>> RunQueueWatch::attach() {
  return left_out();
}
Result<CutOff> CutOff::attach(int) {
  return left_out();
}
Status check_xdp(const std::string&) {
  return left_out();
}

// Nothing was attached, so nothing is to be removed.
std::vector<TcFilter> abandoned_probe_filters(int) {
  return {};
}
void SteeringStub::detach(const std::string&) {}

// Members of objects that cannot be made.
Probe::~Probe() = default;
ProbeMaps::~ProbeMaps() = default;
PortSteering::~PortSteering() {
  std::abort();
}
ProbeCost Probe::read_cost() const {
  std::abort();
}
std::vector<ProbeClient> ProbeMaps::read_clients() {
  std::abort();
}
ProbeTotals ProbeMaps::read_totals() const {
  std::abort();
}
std::size_t ProbeMaps::take_events(const std::function<void(const probe_event&)>&) {
  std::abort();
}
std::string SteeringStub::argument() const {
  std::abort();
}
Nanoseconds RunQueueWatch::take_longest_wait(pid_t) {
  std::abort();
}
void CutOff::allow_until(Nanoseconds) const {
  std::abort();
}
void RunQueueWatch::forget(pid_t) {
  std::abort();
}
void TcHook::stay_ahead() {
  std::abort();
}
void TcHook::remove_filters() {
  std::abort();
}

}  // namespace driftlock
