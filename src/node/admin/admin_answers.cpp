// Takes each question of the admin socket, or of another node, to the function that answers it.
#include <algorithm>

#include "src/base/text_lists.hpp"
#include "src/node/admin/admin.hpp"
#include "src/node/admin/admin_orders.hpp"
#include "src/node/admin/client_answers.hpp"
#include "src/node/admin/clock_answers.hpp"
#include "src/node/admin/cluster_answers.hpp"
#include "src/node/admin/holder_answers.hpp"
#include "src/node/admin/lock_times.hpp"
#include "src/node/admin/prediction_answers.hpp"
#include "src/node/admin/status_answer.hpp"
#include "src/node/admin/whole_cluster.hpp"
#include "src/node/history/history_answers.hpp"
#include "src/node/settings/backup_answer.hpp"
#include "src/node/settings/key_rotation.hpp"
#include "src/node/settings/tenant_answers.hpp"

namespace driftlock {
namespace {

using admin::Encoding;

// One question on its way to an answer.
struct Inquiry {
  const NodeView& view;
  const std::string& bytes;
  Encoding encoding;
  std::string asker;  // for the audit log
  std::string metrics_url{};
  bool is_remote = false;
};

struct Handler {
  const admin::QuestionRow* row;
  Result<std::string> (*answer)(const Inquiry& inquiry);
};

// Most clusters have the default name, so the node's address is needed too.
std::string name_of_service(const NodeView& view) {
  return (view.is_alone() ? "the single node "
                          : "cluster " + view.options.cluster.name + ", node ") +
         view.name + " (" + view.lcores.front()->shard->address() + ")";
}

std::string write_answer(const Inquiry& inquiry, admin::Value answer) {
  if (inquiry.encoding == Encoding::kMessagePack) return admin::write(answer, inquiry.encoding);
  const std::shared_ptr<const Tenants> tenants = inquiry.view.settings.tenants();
  return admin::write_json(answer,
                           [&](std::uint16_t id) { return tenants->name_of_namespace(id); });
}

// The steps of a rotation are one order.
bool is_new_order(const admin::RotateOrder& order) {
  return !order.serial;
}
bool is_new_order(const admin::Question& /*order*/) {
  return true;
}

// `Function` takes an Inquiry and an `Asked`, and returns an `Answer` or an Error.
template <typename Asked, typename Answer, typename Function>
Result<std::string> answer_by(const Inquiry& inquiry) {
  Asked question;
  const Result<bool> read =
      admin::read_question(inquiry.bytes, inquiry.encoding, admin::value_of(question));
  if (!read.ok()) return read.error();
  question.has_unknown_field = read.value();
  const bool is_from_peer = inquiry.encoding == Encoding::kMessagePack;
  if (is_from_peer) question.scope.clear();  // nothing is passed on again
  question.by = is_from_peer ? question.by + inquiry.asker : inquiry.asker;
  Result<Answer> answer = Function()(inquiry, question);
  if (!answer.ok()) return answer.error();
  if constexpr (Asked::kRow.is_order()) {
    const std::string asker = std::exchange(question.by, "");
    if (is_new_order(question))
      inquiry.view.audit.note(
          "order", {{"order", admin::write_json(admin::value_of(question))}, {"by", asker}});
    answer->done_at = name_of_service(inquiry.view);
  }
  return write_answer(inquiry, admin::value_of(answer.value()));
}

template <typename Asked, typename Answer = Asked::Answer, typename Function>
constexpr Handler on(Function /*function*/) {
  return {&Asked::kRow, answer_by<Asked, Answer, Function>};
}

// An operator's question, and another node's, have the same answer.
constexpr Handler kCommonHandlers[] = {
    on<admin::StatusQuestion>(
        [](auto& in, auto& asked) { return status_answer(in.view, asked, in.metrics_url); }),
    on<admin::ClientsQuestion>(
        [](auto& in, auto& asked) { return clients_answer(in.view.for_holds(), asked); }),
    on<admin::DrainOrder>([](auto& in, auto& asked) { return drain_node(in.view, asked); }),
    on<admin::UndrainOrder>([](auto& in, auto& asked) { return drain_node(in.view, asked); }),
    on<admin::RemoveOrder>([](auto& in, auto& asked) { return remove_node(in.view, asked); }),
    on<admin::ForceReleaseOrder>(
        [](auto& in, auto& asked) { return force_release(in.view, asked); }),
    on<admin::TakeBackOrder>([](auto& in, auto& asked) { return take_back(in.view, asked); }),
    on<admin::ChooseNextOrder>([](auto& in, auto& asked) { return choose_next(in.view, asked); }),
};

constexpr Handler kOperatorHandlers[] = {
    on<admin::HoldersQuestion>(
        [](auto& in, auto& asked) { return holders_answer(in.view.for_holds(), asked); }),
    on<admin::HistoryQuestion>(
        [](auto& in, auto& asked) { return history_answer(in.view.for_holds(), asked); }),
    on<admin::PageQuestion>([](auto& in, auto& asked) { return in.view.page(asked); }),
    on<admin::OptionsQuestion>([](auto& in, auto&) { return options_answer(in.view.options); }),
    on<admin::TimesQuestion>([](auto& in, auto& asked) { return times_answer(in.view, asked); }),
    on<admin::ClockQuestion>([](auto& in, auto&) { return judged_clock_answer(in.view); }),
    on<admin::ClocksQuestion>([](auto& in, auto&) { return clocks_answer(in.view); }),
    on<admin::ClockRecordingQuestion>(
        [](auto& in, auto&) { return clock_recording_answer(in.view.clock); }),
    on<admin::PredictQuestion>(
        [](auto& in, auto&) { return prediction_answer(in.view.predictor); }),
    on<admin::PredictOrder>(
        [](auto& in, auto& asked) { return set_prediction(in.view.predictor, asked); }),
    on<admin::ClusterQuestion>(
        [](auto& in, auto& asked) { return cluster_answer(in.view, asked); }),
    on<admin::WhereQuestion>([](auto& in, auto& asked) { return owner_answer(in.view, asked); }),
    on<admin::BusiestQuestion>([](auto& in, auto&) { return busiest_answer(in.view); }),
    on<admin::MoveSlotsOrder>([](auto& in, auto& asked) { return move_slots(in.view, asked); }),
    on<admin::RotateOrder>(
        [](auto& in, auto& asked) { return rotate_key(in.view.for_settings(), asked); }),
    on<admin::KeysQuestion>(
        [](auto& in, auto&) { return keys_answer(*in.view.settings.tenants()); }),
    on<admin::AddKeyOrder>(
        [](auto& in, auto& asked) { return add_key(in.view.for_settings(), asked); }),
    on<admin::SetKeyOrder>(
        [](auto& in, auto& asked) { return set_key(in.view.for_settings(), asked, in.is_remote); }),
    on<admin::RevokeKeyOrder>([](auto& in, auto& asked) {
      return revoke_key(in.view.for_settings(), asked, in.is_remote);
    }),
    on<admin::NamespacesQuestion>([](auto& in, auto& asked) {
      return namespaces_answer(*in.view.settings.tenants(), visible_to(asked));
    }),
    on<admin::NamespaceOrder>(
        [](auto& in, auto& asked) { return set_namespace(in.view.for_settings(), asked); }),
    on<admin::NodeFilesOrder>([](auto& in, auto&) { return node_files_answer(in.view); }),
    on<admin::BackupOrder>([](auto& in, auto&) { return backup_answer(in.view); }),
    on<admin::LogLevelOrder>([](auto&, auto& asked) { return log_level_answer(asked); }),
    on<admin::ReloadKeysOrder>([](auto& in, auto&) { return reload_keys_answer(in.view); }),
    on<admin::RehearseOrder>([](auto& in, auto& asked) { return rehearse_answer(in.view, asked); }),
};
static_assert(std::size(kCommonHandlers) + std::size(kOperatorHandlers) ==
              admin::kQuestions.size());

// Each answer is this node's part, for the node that was asked.
constexpr Handler kPeerHandlers[] = {
    on<admin::HoldersQuestion, HoldersPart>(
        [](auto& in, auto& asked) { return holders_part(in.view.for_holds(), asked); }),
    on<admin::HistoryQuestion, HistoryPart>(
        [](auto& in, auto& asked) { return history_part(in.view.for_holds(), asked); }),
    on<admin::TimesQuestion, TimesPart>([](auto& in, auto&) { return times_part(in.view); }),
    on<DigestsQuestion>([](auto& in, auto&) { return in.view.agreement.digests(); }),
    on<SettingsQuestion>([](auto& in, auto& asked) {
      return in.view.spread.answer_peer(in.view.for_settings(), asked);
    }),
    on<BackupPartQuestion>([](auto& in, auto&) { return backup_part(in.view); }),
    on<RotationStep>(
        [](auto& in, auto& asked) { return follow_rotation(in.view.for_settings(), asked); }),
};

const Handler* find_handler(std::span<const Handler> own, const admin::Question& question) {
  for (const std::span<const Handler> handlers : {own, std::span<const Handler>(kCommonHandlers)}) {
    for (const Handler& each : handlers) {
      if (each.row->command == question.command &&
          (each.row->action.empty() || each.row->action == question.action))
        return &each;
    }
  }
  return nullptr;
}

Error explain_unknown(const std::string& command) {
  std::vector<std::string> words;
  const bool is_known = admin::find_question(command) != nullptr;
  for (const admin::QuestionRow& row : admin::kQuestions) {
    const std::string word(is_known ? row.action : row.command);
    if ((!is_known || row.command == command) && !std::ranges::contains(words, word))
      words.push_back(word);
  }
  return Error{(is_known ? command + " has " : "no such command: there are ") + joined(words, ", "),
               ErrorCode::kUsage};
}

Result<std::string> answer_operator(const Inquiry& inquiry, AdminRole role) {
  const Result<const admin::QuestionRow*> row = find_question_row(inquiry.bytes);
  if (!row.ok()) return row.error();
  if (role == AdminRole::kWatcher && row.value()->is_order())
    return Error{"this socket is for watching: orders go to admin.socket", ErrorCode::kDenied};
  if (row.value()->command == "cluster" && inquiry.view.is_alone()) return alone_error();
  const admin::Question named{std::string(row.value()->command), std::string(row.value()->action)};
  return find_handler(kOperatorHandlers, named)->answer(inquiry);
}

Result<std::string> answer_other_node(const Inquiry& inquiry) {
  admin::Question question;
  const Result<bool> read =
      admin::read_question(inquiry.bytes, inquiry.encoding, admin::value_of(question));
  if (!read.ok()) return Error{"it does not understand the question: " + read.error().message};
  const Handler* const handler = find_handler(kPeerHandlers, question);
  if (handler == nullptr) return Error{"it does not know the command " + question.command};
  Result<std::string> answer = handler->answer(inquiry);
  if (!answer.ok() || answer->size() <= cluster::Inquiries::kAnswerBytesMax) return answer;
  return Error{"its answer is longer than 16 MiB: lower the limit", ErrorCode::kTooMany};
}

struct QuestionHead : admin::Question {
  std::optional<admin::AnyScalar> mode;  // `predict` with a mode sets it

  void fields(auto& f) {
    Question::fields(f);
    f("mode", mode);
  }
};

}  // namespace

Result<const admin::QuestionRow*> find_question_row(const std::string& line) {
  QuestionHead head;
  if (!admin::read_question(line, Encoding::kJson, admin::value_of(head)).ok() ||
      head.command.empty()) {
    return Error{"ask with one JSON object a line, such as {\"command\": \"status\"}",
                 ErrorCode::kUsage};
  }
  if (head.command == "predict" && head.mode) head.action = "set";
  const admin::QuestionRow* const row = admin::find_question(head.command, head.action);
  if (row == nullptr) return explain_unknown(head.command);
  return row;
}

std::string answer_admin(const std::string& line, const NodeView& view,
                         const std::string& metrics_url, const std::string& asker, AdminRole role) {
  Result<std::string> answer = answer_operator(
      {view, line, Encoding::kJson, asker, metrics_url, role == AdminRole::kRemoteOperator}, role);
  return (answer.ok() ? std::move(answer).value() : admin::write(answer.error(), Encoding::kJson)) +
         "\n";
}

std::string answer_peer(const std::string& bytes, const NodeView& view, cluster::NodeId from) {
  Result<std::string> answer =
      answer_other_node({view, bytes, Encoding::kMessagePack, " at node " + std::to_string(from)});
  return answer.ok() ? std::move(answer).value()
                     : admin::write(answer.error(), Encoding::kMessagePack);
}

}  // namespace driftlock
