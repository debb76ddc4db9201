// Asks a node one of the questions in src/answers, at its admin socket or its admin.address.
#pragma once

#include <string>

#include "src/command/admin/admin_link.hpp"
#include "src/command/report.hpp"

namespace driftlock::cli {

// Opens `link` by the way that suits the question. It refuses an order that might reach another
// node or service than the user means.
[[nodiscard]] Status open_for(const Settings& settings, const admin::QuestionRow& row,
                              const std::string& line, bool lacks_node, AdminLink& link);

template <typename Asked>
[[nodiscard]] Result<typename Asked::Answer> ask_admin(const Settings& settings,
                                                       const Asked& question) {
  bool lacks_node = false;
  if constexpr (requires { question.node.has_value(); }) lacks_node = !question.node;
  AdminLink link;
  const Status opened =
      open_for(settings, Asked::kRow, AdminLink::line_of(question), lacks_node, link);
  if (!opened.ok()) return opened.error();
  return link.ask(question);
}

// Asks, and reports the answer in the words of describe(answer). Returns the exit code.
template <typename Asked, typename Describe>
[[nodiscard]] int tell(const Settings& settings, const Report& report, const Asked& question,
                       const Describe& describe) {
  const auto answer = ask_admin(settings, question);
  if (!answer.ok()) return report.fail(answer.error());
  report.answer(answer.value(), describe(answer.value()));
  return kExitOk;
}

template <typename Asked>
[[nodiscard]] Asked for_cluster(Asked question = {}) {
  question.scope = admin::kWholeCluster;
  return question;
}

template <typename Answer>
[[nodiscard]] bool fails_with(const Result<Answer>& answer, ErrorCode code) {
  return !answer.ok() && answer.error().code == code;
}

// Whether a node has answered with an error.
template <typename Answer>
[[nodiscard]] bool is_refusal(const Result<Answer>& answer) {
  return !answer.ok() && exit_code_for(answer.error()) == kExitRefused;
}

}  // namespace driftlock::cli
