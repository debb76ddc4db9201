// PmcClient: asks ptp4l what it knows, over its UNIX datagram socket. Owned by the clock thread.
// Invariant: it only reads (GET), and never waits longer than the timeout in all. Domain and
// transportSpecific, without which ptp4l ignores a message, are found out if they are not given.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "hw/clock/ptp/pmc_message.hpp"
#include "hw/clock/time_host.hpp"
#include "src/base/result.hpp"

namespace driftlock {

struct PmcOptions {
  std::string socket_path = "/var/run/ptp4l";
  std::optional<std::uint8_t> domain;              // if unset, it is detected
  std::optional<std::uint8_t> transport_specific;  // if unset, it is detected
};

class PmcClient final : public Ptp4lLink {
 public:
  explicit PmcClient(PmcOptions options);
  ~PmcClient() override;
  PmcClient(const PmcClient&) = delete;
  PmcClient& operator=(const PmcClient&) = delete;

  [[nodiscard]] Result<Ptp4lState> ask(Nanoseconds timeout_ns) override;
  [[nodiscard]] Status ask_which_clock(Ptp4lState& state, Nanoseconds timeout_ns) override;

 private:
  [[nodiscard]] Status connect();
  [[nodiscard]] Status connect_to(const std::string& path);
  [[nodiscard]] Status find_profile(Nanoseconds deadline_ns);
  [[nodiscard]] std::optional<PtpProfile> heard_profile(Nanoseconds wait_until_ns);
  [[nodiscard]] Status get(PmcId id, Ptp4lState& state, Nanoseconds deadline_ns);
  void disconnect();

  PmcOptions options_;
  std::string own_path_;
  std::string server_path_;            // the path in use
  std::vector<PtpProfile> possible_;   // likeliest first
  std::size_t tried_ = 0;              // how many of possible_ were tried
  std::optional<PtpProfile> profile_;  // that ptp4l has answered to
  int unanswered_ = 0;                 // questions in a row
  std::uint16_t sequence_ = 0;
  int socket_ = -1;
};

// The sockets to try for a ptp4l configured with `path`, in order: `path`; its read-only socket
// (since linuxptp 4.0, open to all users); for the default path, also the directory of linuxptp
// 4.3.
[[nodiscard]] std::vector<std::string> ptp4l_socket_paths(const std::string& path);

}  // namespace driftlock
