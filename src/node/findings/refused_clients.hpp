// RefusedClients: the clients that have recently tried a wrong or unknown key, by id and address.
// Anybody can send such a datagram, so the list is short. Any control thread.
#pragma once

#include <chrono>
#include <mutex>
#include <string>
#include <vector>

#include "src/node/lcore/lcore.hpp"
#include "src/node/log/audit_log.hpp"
#include "src/node/state/client_names.hpp"

namespace driftlock {

class RefusedClients {
 public:
  // Takes the lcores' reports, and logs each client at most once a minute. caller: the main thread.
  void collect(const Lcores& lcores, const ClientNames& names, AuditLog& audit);
  // One sentence for each, the latest first.
  [[nodiscard]] std::vector<std::string> describe(const ClientNames& names) const;

 private:
  using Steady = std::chrono::steady_clock;
  struct Refused {
    RefusedOpen open;
    Steady::time_point seen;
    Steady::time_point logged;
  };

  mutable std::mutex mutex_;
  std::vector<Refused> recent_;  // the latest first
};

}  // namespace driftlock
