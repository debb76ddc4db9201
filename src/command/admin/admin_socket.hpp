// Questions at a node's admin socket, one JSON object a line either way, and how answers are read.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "src/base/result.hpp"
#include "src/command/report.hpp"
#include "src/command/settings.hpp"

namespace driftlock::cli {

// The node's answer, or an error. A refusal and silence have different exit codes.
class AdminAnswer {
 public:
  AdminAnswer(Result<nlohmann::json> answer, int exit_code, std::string reason)
      : answer_(std::move(answer)), exit_code_(exit_code), reason_(std::move(reason)) {}

  [[nodiscard]] bool ok() const { return answer_.ok(); }
  [[nodiscard]] const nlohmann::json& value() const { return answer_.value(); }
  [[nodiscard]] nlohmann::json take() { return std::move(answer_).value(); }
  [[nodiscard]] const Error& error() const { return answer_.error(); }
  [[nodiscard]] const std::string& reason() const { return reason_; }  // empty if ok()
  [[nodiscard]] bool is_refusal() const { return exit_code_ == kExitRefused; }
  // Reports the error; returns the exit code.
  [[nodiscard]] int fail(const Report& report) const;

 private:
  Result<nlohmann::json> answer_;
  int exit_code_;
  std::string reason_;
};

[[nodiscard]] AdminAnswer ask_admin(const Settings& settings, const nlohmann::json& question);

// Absent fields and fields of another type read as nothing: an older node may not know them.
[[nodiscard]] std::string text(const nlohmann::json& object, const char* name);
// Like text(), escaped for a terminal.
[[nodiscard]] std::string shown(const nlohmann::json& object, const char* name);
// "10:invoices", or "billing:invoices" if the namespace has a name.
[[nodiscard]] std::string lock_label(const nlohmann::json& lock);
[[nodiscard]] std::int64_t number(const nlohmann::json& object, const char* name);
[[nodiscard]] nlohmann::json member(const nlohmann::json& object, const char* name);

}  // namespace driftlock::cli
