// ChronyClient: asks chronyd over its command port (UDP on this machine, no privilege needed) and,
// if that is closed (`cmdport 0`), over its UNIX socket, which wants root or chronyd's own user.
// Owned by the clock thread. Invariant: it only asks, and never waits longer than the timeout.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "hw/clock/ntp/chrony_message.hpp"
#include "hw/clock/time_host.hpp"

namespace driftlock {

struct ChronyAddress {
  std::uint16_t port = 323;  // chronyd's `cmdport`, on 127.0.0.1
  std::string socket_path = "/var/run/chrony/chronyd.sock";
};

class ChronyClient final : public ChronyLink {
 public:
  explicit ChronyClient(ChronyAddress address);
  ~ChronyClient() override;
  ChronyClient(const ChronyClient&) = delete;
  ChronyClient& operator=(const ChronyClient&) = delete;

  [[nodiscard]] Result<ChronyTracking> tracking(Nanoseconds timeout_ns) override;
  [[nodiscard]] Result<std::vector<ChronyUpstream>> upstreams(Nanoseconds timeout_ns) override;
  [[nodiscard]] std::vector<ClockUpstream> statistics(std::span<const ChronyUpstream> upstreams,
                                                      Nanoseconds timeout_ns) override;
  [[nodiscard]] std::string name() const override;

 private:
  template <typename Parse>
  [[nodiscard]] auto ask(const ChronyRequest& request, Nanoseconds deadline_ns, Parse parse);
  [[nodiscard]] Status connect();
  [[nodiscard]] bool connect_to_port();
  [[nodiscard]] bool connect_to_socket();
  void disconnect();

  ChronyAddress address_;
  std::string own_path_;  // of the UNIX socket's client
  std::uint32_t sequence_;
  bool by_socket_ = false;
  int socket_ = -1;
};

}  // namespace driftlock
