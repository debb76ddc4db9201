// The rows of section [clock] in the option table.
#include "src/node/config/option_rows.hpp"

namespace driftlock {

std::vector<OptionRow> clock_source_rows() {
  return {
      {"clock.source",
       Choice{DRIFTLOCK_FIELD(std::string, clock.source),
              "system",
              {"system", "chrony", "phc", "clockbound", "vmclock", "simulated"}},
       "`system`: the kernel's clock; the node detects the daemon that keeps it, asks it for its "
       "errors, and assumes those that it does not state. `chrony`: the same clock, with the "
       "errors "
       "that chronyd's tracking report states. `phc`: a PTP hardware clock, kept by ptp4l, the "
       "hypervisor or itself. `clockbound`: what Amazon's ClockBound daemon publishes. `vmclock`: "
       "the "
       "clock that a hypervisor shows in memory. `simulated`: a clock that means nothing outside "
       "this process "
       "and whose faults can be set through the admin socket, for a dry run."},
      {"clock.phc_device",
       DRIFTLOCK_TEXT(clock.phc_device, "/dev/ptp0", "an absolute path", is_absolute_path),
       "phc: the device, unless `clock.phc_interface` is set."},
      {"clock.phc_interface",
       DRIFTLOCK_TEXT(clock.phc_interface, "", "the name of an interface", is_interface),
       "phc: the interface whose PTP hardware clock is read, whatever number that has."},
      {"clock.phc_max_error_ns", DRIFTLOCK_NUMBER(clock.phc_max_error_ns, -1, -1, 1'000 * kMillion),
       "phc: the device's maximum error. If ptp4l or the device states an error, the node adds "
       "this value to it. The value is the whole error only if neither has answered for the device "
       "since the node started. -1: unknown; without a stated error, the node then compares the "
       "device with the kernel's clock."},
      {"clock.phc_timescale",
       Choice{DRIFTLOCK_FIELD(std::string, clock.phc_timescale), "auto", {"auto", "tai", "utc"}},
       "phc: the device's timescale. `auto`: detected from the kernel's clock if that is "
       "synchronized, else from the grandmaster's flags."},
      {"clock.phc_to_tai_ns",
       DRIFTLOCK_NUMBER(clock.phc_to_tai_ns, 0, -1'000'000 * kMillion, 1'000'000 * kMillion),
       "phc: added to the device's time to get TAI, if it shows neither TAI nor UTC; 0: "
       "`clock.phc_timescale` counts."},
      {"clock.phc_readings", DRIFTLOCK_NUMBER(clock.phc_readings, 5, 1, 25),
       "phc: number of readings for each sample. The node uses the reading that took the least "
       "time. Use 1 if the device limits how often it may be read."},
      {"clock.chrony_port", DRIFTLOCK_NUMBER(clock.chrony_port, 323, 1, 65'535),
       "chrony, system: chronyd's command port (its `cmdport`) on 127.0.0.1."},
  };
}

std::vector<OptionRow> clock_bound_rows() {
  return {
      {"clock.interval_ms", DRIFTLOCK_NUMBER(clock.interval_ms, 100, 1, 60'000),
       "Time between two samples of the source."},
      {"clock.worst_case_drift_ppb",
       DRIFTLOCK_NUMBER(clock.worst_case_drift_ppb, 50'000, 1, kMillion),
       "Maximum change of the oscillator's rate. While the source is silent, the hard bound "
       "grows at least at this rate."},
      {"clock.tolerance_ppb", DRIFTLOCK_NUMBER(clock.tolerance_ppb, 500'000, 1, 10 * kMillion),
       "How far the oscillator's rate may be from the nominal one."},
      {"clock.asymmetry_ns", DRIFTLOCK_NUMBER(clock.asymmetry_ns, 0, 0, 1'000 * kMillion),
       "Budget for the asymmetry of the path to the reference, added to every sample's error."},
      {"clock.holdover_after_ms", DRIFTLOCK_NUMBER(clock.holdover_after_ms, 5000, 10, 3'600'000),
       "Without a good sample for this long the clock is in HOLDOVER."},
      {"clock.lost_half_width_ns",
       DRIFTLOCK_NUMBER(clock.lost_half_width_ns, 250 * kMillion, 1000, 3'600'000 * kMillion),
       "If the hard bound's half width exceeds this value, the clock is LOST and the node grants "
       "no new lock. A wait for leases that the node does not know lasts twice this value longer."},
      {"clock.trust_unsynchronized", DRIFTLOCK_FLAG(clock.trust_unsynchronized, false),
       "system: use the kernel's clock although nothing disciplines it. Use this only if all nodes "
       "run on one machine, because other machines' clocks may differ by any amount."},
      {"clock.assumed_error_ns",
       DRIFTLOCK_NUMBER(clock.assumed_error_ns, 10 * kMillion, 1000, 3'600'000 * kMillion),
       "system: the error to assume of an unsynchronized clock that is trusted."},
      {"clock.unstated_error_ns",
       DRIFTLOCK_NUMBER(clock.unstated_error_ns, 100 * kMillion, 1000, 3'600'000 * kMillion),
       "The error to assume of a clock whose keeper states none: systemd-timesyncd, a "
       "hypervisor, a program that the node cannot ask. The node adds the possible drift since "
       "the last correction."},
      {"clock.reference_error_ns",
       DRIFTLOCK_NUMBER(clock.reference_error_ns, kMillion, 0, 1'000 * kMillion),
       "The error to assume of a reference that states none: a grandmaster of unknown accuracy, a "
       "reference clock of chronyd's, the copy that phc2sys makes of a PTP clock."},
      {"clock.tai_offset_s", DRIFTLOCK_NUMBER(clock.tai_offset_s, 37, 0, 1000),
       "TAI - UTC, for a clock that shows UTC and has no offset set."},
  };
}

std::vector<OptionRow> time_service_rows() {
  return {
      {"clock.ptp4l_socket",
       DRIFTLOCK_TEXT(clock.ptp4l_socket, "", "an absolute path of less than 108 bytes, or nothing",
                      is_socket_path),
       "phc, system: management socket of the ptp4l that keeps the clock, as /var/run/ptp4l. The "
       "node derives each sample's error from that ptp4l's offset, path delay and grandmaster. "
       "Without a grandmaster the clock is in HOLDOVER. Empty: ptp4l is looked for at its "
       "default sockets."},
      {"clock.ptp4l_free_running", DRIFTLOCK_FLAG(clock.ptp4l_free_running, false),
       "Set this if ptp4l only measures (its option free_running). The node then subtracts the "
       "offset that ptp4l reports."},
      {"clock.ptp4l_domain", DRIFTLOCK_NUMBER(clock.ptp4l_domain, -1, -1, 255),
       "ptp4l's domainNumber; -1: detected."},
      {"clock.ptp4l_transport_specific",
       DRIFTLOCK_NUMBER(clock.ptp4l_transport_specific, -1, -1, 15),
       "ptp4l's transportSpecific, 1 under IEEE 802.1AS; -1: detected."},
      {"clock.ptp4l_hop_error_ns",
       DRIFTLOCK_NUMBER(clock.ptp4l_hop_error_ns, 1000, 0, 1'000 * kMillion),
       "Minimum error that the node assumes for each hop between the grandmaster and this "
       "machine's master. If the last hop has a larger error, the node assumes that error for "
       "every hop."},
      {"clock.clockbound_segment",
       DRIFTLOCK_TEXT(clock.clockbound_segment, "", "an absolute path, or nothing",
                      is_absolute_path_or_empty),
       "clockbound: the shared memory, of layout 2 or 3; empty: where the daemon has it, "
       "/var/run/clockbound/shm1, else shm0."},
      {"clock.vmclock_device",
       DRIFTLOCK_TEXT(clock.vmclock_device, "/dev/vmclock0", "an absolute path, or nothing",
                      is_absolute_path_or_empty),
       "The hypervisor's vmclock device. If the device reports a disruption, such as a live "
       "migration, the node synchronizes again, whatever its source is. A missing device is "
       "ignored; empty: not read."},
  };
}

std::vector<OptionRow> clock_output_rows() {
  return {
      {"clock.segment",
       DRIFTLOCK_TEXT(clock.segment, "", "an absolute path of less than 108 bytes, or nothing",
                      is_socket_path),
       "File in shared memory, as /dev/shm/driftlock_clock, in which local programs read the clock "
       "(driftlock_clock.h); empty: none."},
      {"clock.clockbound_directory",
       DRIFTLOCK_TEXT(clock.clockbound_directory, "", "an absolute path, or nothing",
                      is_absolute_path_or_empty),
       "Where the node writes its bound for clients of ClockBound, which look in "
       "/var/run/clockbound: shm0 (layout 2) and, on x86-64, shm1 (layout 3). Do not set this "
       "option if a ClockBound daemon runs. Empty: nowhere."},
      {"clock.recording",
       DRIFTLOCK_TEXT(clock.recording, "", "an absolute path, or nothing",
                      is_absolute_path_or_empty),
       "File to which every sample and decision of the clock is appended, across restarts, for "
       "`driftlock clock report` and `replay`; empty: none."},
      {"clock.recording_max_mb", DRIFTLOCK_NUMBER(clock.recording_max_mb, 1000, 4, 100'000),
       "Size limit of that recording. At half of it the file is renamed FILE.1, in place of an "
       "older "
       "one."},
  };
}

}  // namespace driftlock
