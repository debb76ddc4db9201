// FindingLog: writes a finding to the log when it begins or gets another cause, and when it is
// over. Owned by the predictor thread.
#pragma once

#include <map>
#include <span>
#include <utility>

#include "src/node/findings/findings.hpp"

namespace driftlock {

class FindingLog {
 public:
  // Takes all current findings.
  void follow(std::span<const ClientFinding> findings);

 private:
  // A clock finding is keyed by client, across sessions; other findings by session.
  using Key = std::pair<ClientFinding::Kind, std::uint64_t>;
  std::map<Key, ClientFinding> told_;
};

}  // namespace driftlock
