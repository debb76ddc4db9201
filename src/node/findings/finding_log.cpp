#include "src/node/findings/finding_log.hpp"

#include "src/node/log/log.hpp"

namespace driftlock {
namespace {

void log_begin(const ClientFinding& finding) {
  const LogField client{"client", std::to_string(finding.client_id)};
  const LogField session{"session", std::to_string(finding.session_id)};
  const LogField text{"finding", finding.sentence()};
  switch (finding.kind) {
    case ClientFinding::Kind::kSuspect:
      return log_line(LogLevel::kWarning, "a client is suspect",
                      {text, client, session, {"cause", finding.cause}});
    case ClientFinding::Kind::kClock:
      return log_line(
          LogLevel::kWarning, "a client's clock is off",
          {client, {"ahead_ms", std::to_string(finding.clock_off_ns / kMillisecond)}, text});
    case ClientFinding::Kind::kOverlongHold:
      return log_line(LogLevel::kInfo, "a hold is overlong", {text, client, session});
    case ClientFinding::Kind::kRepeat:
      return log_line(LogLevel::kInfo, "a client repeats what an earlier run stepped down for",
                      {text, client, session, {"cause", finding.cause}});
    case ClientFinding::Kind::kWorkload:
      return log_line(LogLevel::kInfo, "a client's workload has changed", {text, client, session});
    case ClientFinding::Kind::kPeers:
      return log_line(LogLevel::kInfo, "a client differs from its peers", {text, client, session});
  }
}

void log_end(const ClientFinding& finding) {
  if (finding.kind > ClientFinding::Kind::kClock) return;
  log_line(LogLevel::kInfo,
           finding.kind == ClientFinding::Kind::kClock
               ? "a client's clock is right again, or the client has gone"
               : "a client is no longer suspect, or has gone",
           {{"client", std::to_string(finding.client_id)},
            {"name", finding.name},
            {"session", std::to_string(finding.session_id)}});
}

}  // namespace

void FindingLog::follow(std::span<const ClientFinding> findings) {
  std::map<Key, ClientFinding> now;
  for (const ClientFinding& finding : findings) {
    const bool of_client = finding.kind == ClientFinding::Kind::kClock;
    const Key key{finding.kind, of_client ? finding.client_id : finding.session_id};
    if (!now.emplace(key, finding).second) continue;
    const auto before = told_.extract(key);
    if (!before || before.mapped().cause != finding.cause) log_begin(finding);
  }
  for (const auto& [key, finding] : std::exchange(told_, std::move(now))) log_end(finding);
}

}  // namespace driftlock
