#include "hw/clock/keeper_search.hpp"

namespace driftlock {
namespace {

// Longer than a sample's timeout, because a missed keeper is not asked again until the next search.
constexpr Nanoseconds kTimeoutNs = 100 * kMillisecond;

// `chronyd -x` answers like one that steers. Its error holds for the kernel's clock if it has a
// reference. A steering chronyd without a reference marks the kernel's clock as unsynchronized.
Status ask_chronyd(const KeeperPlaces& places, ClockKeeper seen, TimeHost& host) {
  const Result<ChronyTracking> tracking =
      host.chronyd({places.chrony.port, places.chrony.socket_path})->tracking(kTimeoutNs);
  if (!tracking.ok()) return tracking.error();
  if (seen == ClockKeeper::kChronyd) return done();
  if (is_running("chronyd", places.proc)) return Error{"chronyd only measures (-x)"};
  const Result<Nanoseconds> error = judge_chrony(tracking.value());
  if (!error.ok()) return error.error();
  return done();
}

// An ntpd without a reference counts too: as an orphan it leaves the kernel's clock synchronized.
Status ask_ntpd(NtpdOptions options, TimeHost& host) {
  options.timeout_ns = kTimeoutNs;
  return host.reach_ntpd(options);
}

// With hardware time stamps ptp4l steers a PHC, and its answers say nothing of the kernel's clock.
Status ask_ptp4l(const KeeperPlaces& places, TimeHost& host) {
  if (places.ignores_ptp4l) return Error{"ptp4l only measures"};
  const Ptp4lOptions& options = places.ptp4l;
  const auto client = host.ptp4l({options.socket_path, options.domain, options.transport_specific});
  Result<Ptp4lState> state = client->ask(kTimeoutNs);
  if (!state.ok()) return state.error();
  if (!client->ask_which_clock(*state, kTimeoutNs).ok() ||
      !state->software_stamps.value_or(false)) {
    return Error{
        "ptp4l does not say that it steers the kernel's clock: if it does, or if phc2sys copies "
        "its PTP clock, set clock.ptp4l_socket"};
  }
  if (!places.needs_ptp4l && state->port_state != PtpPortState::kSlave) {
    return Error{"ptp4l follows no grandmaster"};
  }
  return done();
}

}  // namespace

FoundKeeper search_keeper(const KeeperPlaces& places, TimeHost& host) {
  ClockKeeper seen = find_clock_keeper(places.proc);
  if (seen == ClockKeeper::kPtp4l && places.ignores_ptp4l) seen = ClockKeeper::kUnknown;
  if (seen == ClockKeeper::kPhc2sys || seen == ClockKeeper::kPtp4l) return {seen};
  if (places.needs_ptp4l) {
    // A copy by phc2sys has the wider bound, so it is assumed unless ptp4l says otherwise.
    const bool steers = ask_ptp4l(places, host).ok();
    return {steers ? ClockKeeper::kPtp4l : ClockKeeper::kPhc2sys, steers};
  }
  const Status chronyd = ask_chronyd(places, seen, host);
  if (chronyd.ok()) return {ClockKeeper::kChronyd, true};
  const Status ntpd = ask_ntpd(places.ntpd, host);
  if (ntpd.ok()) return {ClockKeeper::kNtpd, true};
  const Status ptp4l = ask_ptp4l(places, host);
  if (ptp4l.ok()) return {ClockKeeper::kPtp4l, true};
  return {seen, false,
          chronyd.error().message + "; " + ntpd.error().message + "; " + ptp4l.error().message};
}

}  // namespace driftlock
