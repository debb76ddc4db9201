// SimClient: what its tasks do with kept locks and values. Handles pass between all programs.
#include <algorithm>

#include "src/client/blocking/answer_pages.hpp"
#include "tests/sim/simulator/client.hpp"

namespace driftlock::sim {
namespace {

using wire::Op;
using wire::Status;

constexpr Nanoseconds kKeptMaxNs = 8 * kSecond;
constexpr std::size_t kHandlesInUse = 4;  // the newest

}  // namespace

// Keeps one of the task's locks, sets its value or reads that. False if the task does none of
// these.
bool SimClient::store_own(Task& task) {
  if (plan_.keeps == 0 || !random_.chance(2 * plan_.keeps)) return false;
  const Hold& hold = *task.holds.back();
  task.subject = {hold.key, hold.mode, hold.permits, hold.token};
  stored_tokens_.insert(hold.token);
  const double choice = random_.uniform();
  ask_store(task, choice < 0.4 ? Op::kKeepFor : choice < 0.8 ? Op::kSetValue : Op::kGetValue);
  return true;
}

// Extends or releases a kept lock, or reads its value. False if the task does none of these.
bool SimClient::use_handle(Task& task) {
  const std::vector<KeptPromise>& promises = oracle_.kept().promises();
  if (promises.empty() || !random_.chance(plan_.keeps)) return false;
  task.subject =
      *(promises.rbegin() +
        static_cast<std::ptrdiff_t>(random_.below(std::min(promises.size(), kHandlesInUse))));
  const double choice = random_.uniform();
  ask_store(task, choice < 0.15 ? Op::kKeepFor : choice < 0.4 ? Op::kEndKept : Op::kGetValue);
  return true;
}

void SimClient::ask_store(Task& task, Op op) {
  const KeptPromise& subject = task.subject;
  client::Operation operation;
  operation.op = op;
  operation.name = operation_on(subject.key).name;
  operation.token = subject.token;
  operation.patience_ns = random_.spread(20 * kMillisecond, 3 * kSecond);
  if (op == Op::kKeepFor) {
    task.argument = random_.spread(10 * kMillisecond, kKeptMaxNs);
    if (subject.secret != 0)
      operation.text.assign(reinterpret_cast<const char*>(&subject.secret), sizeof(subject.secret));
  } else if (op == Op::kEndKept) {
    task.argument = subject.secret;
    oracle_.kept().end(subject);
  } else if (op == Op::kSetValue) {
    task.argument = events_.now_ns();
    operation.text = KeptOracle::value_of(subject.token, task.argument);
  } else {
    task.argument = oracle_.kept().stored_serial(subject.token);
  }
  if (op != Op::kGetValue) operation.set_argument(task.argument);
  task.doing = Doing::kStoring;
  submit(task, operation);
}

void SimClient::stored(std::size_t index, const client::Completion& completion) {
  Task& task = tasks_[index];
  if (completion.verdict == client::Verdict::kAnswered) check_stored(task, completion);
  const bool is_done =
      completion.verdict == client::Verdict::kAnswered && completion.reply.status == Status::kOk;
  // Its record may reach the store, and its node may fail before it has stored the undo. The next
  // owner then takes the lock, as after an acquire without an answer.
  if (completion.op == Op::kKeepFor && task.subject.secret == 0 && !is_done)
    record(task, operation_on(task.subject.key), task.called_ns);
  if (task.holds.empty()) return begin_task(index);
  task.doing = Doing::kHolding;
  plan_act(index, random_.exponential(plan_.hold_ns) / 3);
}

void SimClient::check_stored(const Task& task, const client::Completion& completion) {
  KeptOracle& kept = oracle_.kept();
  const KeptPromise& subject = task.subject;
  const auto& reply = wire::as<wire::StoreReply>(completion.reply);
  const bool is_outdated = oracle_.is_outdated(subject.key, subject.token);
  if (reply.status == Status::kNotHeld) return kept.check_gone(subject);
  if (reply.status != Status::kOk) return;
  if (completion.op == Op::kKeepFor) {
    KeptPromise promise = subject;
    promise.secret = reply.secret;
    promise.until_ns = task.called_ns + static_cast<Nanoseconds>(task.argument);
    if (subject.secret == 0) {
      promise.asked_ns = task.called_ns;
      promise.is_void = is_outdated;
    }
    kept.promise(promise);
    oracle_.check(subject.key);
  } else if (completion.op == Op::kSetValue && reply.obstacle == wire::Obstacle::kNone) {
    kept.value_stored(subject.token, task.argument, task.called_ns);
  } else if (completion.op == Op::kGetValue) {
    const bool holds = !task.holds.empty() && task.holds.back()->believed() && !is_outdated;
    kept.check_value(subject.token, value_in(completion), task.argument,
                     holds || kept.is_in_force(subject));
  }
}

// No one node serves all locks of the group. As the libraries do, the task takes them in the order
// of their names, and gives them back if one does not come in time.
void SimClient::split_group(Task& task) {
  task.rest = std::exchange(task.operation.group, {});
  std::ranges::sort(task.rest, std::greater(), [](const auto& each) { return each.name.key(); });
  task.operation.op = Op::kAcquire;
  take_next_of_group(task);
}

void SimClient::take_next_of_group(Task& task) {
  task.operation.name = task.rest.back().name;
  task.operation.mode = task.rest.back().mode;
  task.rest.pop_back();
  if (!task.holds.empty()) task.operation.wait_ns = std::min(task.operation.wait_ns, kSecond);
  task.doing = Doing::kAcquiring;
  submit(task, task.operation);
}

}  // namespace driftlock::sim
