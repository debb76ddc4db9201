// Denials by SELinux that concern driftlock. The usual policy does not let ptp4l answer a service
// that has no policy of its own, and the node then sees only silence.
#include <unistd.h>

#include <ctime>
#include <map>

#include "src/command/doctor/finding.hpp"
#include "src/command/doctor/machine.hpp"

namespace driftlock::doctor {
namespace {

constexpr const char* kSelinuxCheck = "selinux";
constexpr const char* kAuditLog = "/var/log/audit/audit.log";
// The node repeats what it was denied, so an older denial has been mended.
constexpr std::time_t kRecentDenialS = 600;

// Empty unless the text between `before` and `end` is safe in a shell's command.
std::string audit_field(const std::string& line, const std::string& before, char end) {
  const std::size_t found = line.find(before);
  if (found == std::string::npos) return "";
  const std::size_t at = found + before.size();
  const std::string field = line.substr(at, line.find(end, at) - at);
  const bool is_plain =
      field.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_-:., ") == std::string::npos;
  return is_plain ? field : "";
}

// The policy's rule, in CIL, that would allow what the line denies. A context is
// USER:ROLE:TYPE:LEVEL.
std::string allowing_rule(const std::string& line) {
  const auto type = [&line](const char* context) {
    return audit_field(audit_field(line, context, ' '), "_r:", ':');
  };
  return "(allow " + type(" scontext=") + " " + type(" tcontext=") + " (" +
         audit_field(line, " tclass=", ' ') + " (" + audit_field(line, "{", '}') + ")))";
}

bool denies_driftlock(const std::string& line) {
  const auto has = [&line](const char* part) { return line.find(part) != std::string::npos; };
  const bool is_answer = (has("comm=\"ptp4l\"") || has("comm=\"chronyd\"")) && has("{ sendto }") &&
                         has(":unconfined_service_t:");
  return has("avc:  denied") && !has("permissive=1") && (is_answer || has("driftlock")) &&
         std::strtoll(audit_field(line, "audit(", '.').c_str(), nullptr, 10) >
             std::time(nullptr) - kRecentDenialS;
}

}  // namespace

Findings check_selinux(const Site& /*site*/) {
  if (read_number("/sys/fs/selinux/enforce") != 1) return {};
  if (access(kAuditLog, R_OK) != 0) {
    return {{kSelinuxCheck,
             Level::kNote,
             std::string("SELinux is enforcing, and ") + kAuditLog + " cannot be read",
             "run doctor as root; without auditd, denials are in the journal",
             {"journalctl -b -g 'avc: +denied'"}}};
  }
  std::map<std::string, std::string> programs;  // by rule
  for (const std::string& line : read_lines(kAuditLog)) {
    if (denies_driftlock(line)) programs[allowing_rule(line)] = audit_field(line, " comm=\"", '"');
  }
  if (programs.empty())
    return {
        {kSelinuxCheck, Level::kGood, "SELinux has denied driftlock nothing in ten minutes", ""}};
  Findings findings;
  for (const auto& [rule, program] : programs) {
    findings.push_back({kSelinuxCheck,
                        Level::kError,
                        "SELinux has denied " + program + " an access in the last ten minutes",
                        "the node may get no answer from its time daemon, or fail to start; read "
                        "the rule before you add it",
                        {"echo " + quoted(rule) + " >>/etc/driftlock/driftlock.cil",
                         "semodule -i /etc/driftlock/driftlock.cil"}});
  }
  return findings;
}

}  // namespace driftlock::doctor
