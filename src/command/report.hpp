// The output of `driftlock`: lines for people, or one JSON object per line with --json. Results go
// to the standard output, everything else to the standard error.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "src/answers/questions.hpp"
#include "src/base/result.hpp"
#include "src/base/time.hpp"
#include "src/base/time_text.hpp"

namespace driftlock::cli {

class Report {
 public:
  explicit Report(bool json) : json_(json) {}
  [[nodiscard]] bool json() const { return json_; }

  // A result: `object` with --json, `text` without. A note names the service that has taken an
  // order.
  void result(nlohmann::json object, const std::string& text) const;
  // The same for an answer of the admin socket, or another struct with fields().
  template <typename Answer>
  void answer(const Answer& answer, const std::string& text) const {
    print(admin::value_of(answer), text);
    if constexpr (std::derived_from<Answer, admin::Ordered>) {
      if (!answer.done_at.empty()) note("done at " + answer.done_at);
    }
  }
  // A progress note on standard error; omitted with --json.
  void note(const std::string& text) const;
  // Returns `code`, to be returned by the caller in turn.
  int fail(int code, const std::string& reason, const std::string& message) const;
  // The error's code decides the reason and the exit code.
  int fail(const Error& error) const;

 private:
  void print(admin::Value object, const std::string& text) const;

  bool json_;
};

[[nodiscard]] int exit_code_for(const Error& error);

// "2026-11-24 04:00:03.123456789 TAI"
[[nodiscard]] std::string format_tai(Nanoseconds tai_ns);
// Formats the local time `left_ns` from now: "14:03:07 CET (in 9.9 s)", with the date if it is not
// today.
[[nodiscard]] std::string format_until(Nanoseconds left_ns);
using driftlock::format_duration;

// Flushes the standard output, and returns the exit code.
[[nodiscard]] int after_output(int code);

}  // namespace driftlock::cli
