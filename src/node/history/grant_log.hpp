// The lines of log.grants: the facts of the history, in the audit log.
#pragma once

#include "src/node/history/hold_record.hpp"
#include "src/node/log/audit_log.hpp"
#include "src/wire/client_description.hpp"

namespace driftlock {

inline void log_hold(AuditLog& audit, const HoldRecord& hold, const std::string& client_name) {
  if (hold.step == HoldStep::kResumed) return;
  const bool ends = is_end(hold.step);
  const Interval& at = ends ? hold.ended : hold.began;
  audit.note(
      ends ? AuditLog::kHoldEnded : AuditLog::kGranted,
      {{"client", std::to_string(hold.owner->client_id)},
       {"session", std::to_string(hold.owner->session_id)},
       {"namespace", std::to_string(hold.namespace_id)},
       {"key", hold.key},
       {"token", std::to_string(hold.token)},
       {"tai_ns", std::to_string(instant_of(at))},
       {"waited_us", hold.has_grant ? std::to_string(hold.waited_us) : "unknown"},
       {"error_ns", at.latest == kNever ? "unknown" : std::to_string(at.half_width())},
       {"state", to_string(hold.step)},
       {"held_us", std::to_string((instant_of(at) - instant_of(hold.began)) / kMicrosecond)},
       {"name", client_name},
       {"who", ClientDescription::of(hold.owner->description).for_people()},
       {"address", address_text(hold.owner->address)},
       {"reason", reason_of(hold.step).empty() ? "none" : std::string(reason_of(hold.step))}});
}

}  // namespace driftlock
