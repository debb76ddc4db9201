// Who keeps the kernel's clock and the NIC's: one of each, and it succeeds.
#include <pwd.h>
#include <sys/stat.h>
#include <sys/timex.h>

#include <algorithm>
#include "hw/clock/keeper_search.hpp"
#include "src/base/time.hpp"
#include "src/command/doctor/finding.hpp"
#include "src/command/doctor/machine.hpp"

namespace driftlock::doctor {
namespace {

constexpr const char* kTimeSyncCheck = "time_sync";

// Programs that steer CLOCK_REALTIME.
std::vector<std::string> steering(const std::set<std::string>& programs) {
  std::vector<std::string> found;
  for (const char* name : {"chronyd", "ntpd", "phc2sys", "systemd-timesyn", "openntpd", "ntpsec"}) {
    if (programs.count(name) != 0) found.emplace_back(name);
  }
  return found;
}

std::string in_ms(std::int64_t ns) {
  return std::to_string((ns + kMillisecond - 1) / kMillisecond) + " ms";
}

// As the node will: the packaged service sees no other user's processes, and may not use
// chronyd's UNIX socket.
FoundKeeper search_as_node(const Site& site) {
  KeeperPlaces places;
  places.chrony.port = static_cast<std::uint16_t>(site.options.clock.chrony_port);
  places.needs_ptp4l = !site.options.clock.ptp4l_socket.empty();
  if (places.needs_ptp4l) places.ptp4l.socket_path = site.options.clock.ptp4l_socket;
  if (!site.user.empty()) {
    places.proc.clear();
    places.chrony.socket_path.clear();
  }
  return search_keeper(places);
}

// What the bound of a synchronized clock rests on, and what it costs.
void check_evidence(const Site& site, Findings& findings) {
  const FoundKeeper found = search_as_node(site);
  const ClockKeeper keeper =
      found.keeper == ClockKeeper::kUnknown ? find_clock_keeper() : found.keeper;
  const std::string name =
      keeper == ClockKeeper::kUnknown ? "a program that cannot be seen here" : to_string(keeper);
  const bool states = found.trouble.empty();
  if (states || site.options.clock.source != "system") {
    findings.push_back(
        {kTimeSyncCheck,
         Level::kGood,
         "the kernel's clock is synchronized by " + name + ", which states its errors",
         "",
         {}});
    return;
  }
  const std::int64_t assumed_ns = site.options.clock.unstated_error_ns;
  if (keeper != ClockKeeper::kUnknown && keeper != ClockKeeper::kTimesyncd) {
    findings.push_back(
        {kTimeSyncCheck,
         Level::kWarning,
         "the node cannot ask " + name + " for the clock's error: " + found.trouble,
         "it assumes at least " + in_ms(assumed_ns) + ", until that daemon answers it",
         {}});
    return;
  }
  findings.push_back({kTimeSyncCheck,
                      Level::kNote,
                      "the kernel's clock is synchronized by " + name +
                          ", which states no error: " + in_ms(assumed_ns) +
                          " are assumed (clock.unstated_error_ns)",
                      "the locks of a holder that dies are free up to " + in_ms(2 * assumed_ns) +
                          " later than with a clock whose keeper states its errors, as chrony does",
                      {"apt-get install -y chrony", "systemctl enable --now chrony"}});
}

Finding how_to_narrow() {
  return {kTimeSyncCheck,
          Level::kNote,
          "a time daemon that the node can ask would narrow the bound: chronyd, ntpd or ptp4l",
          "the locks of a holder that dies would then be free sooner",
          {"apt-get install -y chrony", "systemctl enable --now chrony"}};
}

// Whether a node runs and finds no fault with its clock. It knows better than a guess from outside.
bool is_content(const Findings& running) {
  return !running.empty() && std::ranges::all_of(running, [](const Finding& each) {
    return each.level < Level::kWarning;
  });
}

void check_kernel(const Site& site, const std::vector<std::string>& keepers,
                  const Findings& running, Findings& findings) {
  timex state{};
  const int result = adjtimex(&state);
  const bool synchronized = result >= 0 && result != TIME_ERROR && (state.status & STA_UNSYNC) == 0;
  const bool trusted = site.options.clock.trust_unsynchronized;
  findings.insert(findings.end(), running.begin(), running.end());
  const bool has_bound = !running.empty() && running.back().level == Level::kGood;
  const bool is_told = site.options.clock.ptp4l_free_running || (!trusted && is_content(running));
  if (!synchronized && !has_bound && !is_told && site.options.clock.source == "system") {
    findings.push_back(
        {kTimeSyncCheck, trusted ? Level::kWarning : Level::kError,
         "the kernel's clock is not synchronized" +
             (keepers.empty() ? std::string(", and no NTP or PTP daemon sets it")
                              : ", although " + keepers.front() + " runs"),
         trusted ? "its times mean nothing to other machines (clock.trust_unsynchronized is set); "
                   "chronyd or ptp4l would give a measured, and usually narrower, bound"
                 : "the node says LOST and grants nothing",
         keepers.empty()
             ? std::vector<std::string>{"apt-get install -y chrony",
                                        "systemctl enable --now chrony"}
             : std::vector<std::string>{keepers.front() == "chronyd" ? "chronyc tracking"
                                                                     : "timedatectl"},
         keepers.empty() && !trusted});
    return;
  }
  if (synchronized && state.tai == 0) {
    findings.push_back({kTimeSyncCheck,
                        Level::kNote,
                        "the kernel was never told TAI - UTC",
                        "clock.tai_offset_s (" + std::to_string(site.options.clock.tai_offset_s) +
                            " s) is used, which a leap second would make wrong",
                        {"printf 'leapsectz right/UTC\\n' > /etc/chrony/conf.d/driftlock.conf   "
                         "# not with servers that smear leap seconds, as Amazon's and Google's do",
                         "systemctl restart chrony"}});
  }
  if (synchronized && running.empty()) check_evidence(site, findings);
  const bool assumes_error = !running.empty() && running.back().level == Level::kNote;
  if (assumes_error && site.options.clock.source == "system") findings.push_back(how_to_narrow());
}

// As the file's mode says; true for what is not known.
bool may_write(const std::string& user, const std::string& path) {
  struct stat state {};
  const passwd* entry = user.empty() ? nullptr : getpwnam(user.c_str());
  if (entry == nullptr || stat(path.c_str(), &state) != 0) return true;
  if (entry->pw_uid == state.st_uid) return (state.st_mode & S_IWUSR) != 0;
  if (entry->pw_gid == state.st_gid) return (state.st_mode & S_IWGRP) != 0;
  return (state.st_mode & S_IWOTH) != 0;
}

}  // namespace

Findings check_time_sync(const Site& site) {
  Findings findings;
  const std::set<std::string> programs = running_programs();
  const std::vector<std::string> keepers = steering(programs);
  if (keepers.size() > 1) {
    findings.push_back({kTimeSyncCheck,
                        Level::kError,
                        keepers[0] + " and " + keepers[1] + " both steer the kernel's clock",
                        "it swings between them, and its rate can be forecast by nobody",
                        {"systemctl disable --now " + keepers[0] + "   # or the other"}});
  }
  const Findings running = check_running_clock(site);
  check_kernel(site, keepers, running, findings);
  if (is_content(running)) return findings;
  const bool wants_ptp =
      site.options.clock.source == "phc" || !site.options.clock.ptp4l_socket.empty();
  if (wants_ptp && programs.count("ptp4l") == 0) {
    findings.push_back(
        {kTimeSyncCheck,
         Level::kError,
         "ptp4l does not run",
         "no daemon disciplines the PTP clock: the node goes into HOLDOVER, then LOST",
         {"systemctl enable --now driftlock-ptp4l@" +
          (site.interface.empty() ? std::string("INTERFACE") : site.interface)}});
  }
  const std::string& socket = site.options.clock.ptp4l_socket;
  if (!socket.empty() && !exists(socket)) {
    findings.push_back({kTimeSyncCheck,
                        Level::kError,
                        "clock.ptp4l_socket " + socket + " is not there",
                        "the node cannot ask ptp4l what its clock is worth",
                        {"grep uds_address /etc/driftlock/ptp4l.conf /etc/linuxptp/ptp4l.conf"}});
  }
  if (!socket.empty() && !may_write(site.user, socket) &&
      !(exists(socket + "ro") && may_write(site.user, socket + "ro"))) {
    findings.push_back({kTimeSyncCheck,
                        Level::kError,
                        site.user + " may not use " + socket,
                        "the service cannot ask ptp4l, and is LOST",
                        {"systemctl edit ptp4l@INTERFACE   # [Service] Group=" + site.user +
                         ", or use driftlock-ptp4l@INTERFACE, which has it"}});
  }
  return findings;
}

}  // namespace driftlock::doctor
