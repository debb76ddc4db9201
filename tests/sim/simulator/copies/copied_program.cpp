#include "tests/sim/simulator/copies/copied_program.hpp"

#include <algorithm>

#include "tests/sim/simulator/keys.hpp"
#include "tests/sim/simulator/piped_core.hpp"

namespace driftlock::sim {

using wire::Mode;
using wire::Op;

CopiedProgram::CopiedProgram(Events& events, const Plan& plan, Send send)
    : events_(events),
      plan_(plan),
      send_(std::move(send)),
      choices_(plan.seed, 1),
      kernel_(plan.seed, 2) {
  const std::vector servers{node_endpoint(0)};
  if (plan.core.empty()) {
    client::SessionOptions options = plan.session;
    options.fresh_random = [this] { return kernel_.next(); };
    core_ = std::make_unique<LibraryCore>(options, SecretKey{{plan.seed, 1, 2, 3}}, servers, false);
  } else {
    core_ =
        std::make_unique<PipedCore>(events, plan.core, plan.session,
                                    static_cast<std::uint32_t>(plan.seed), servers, plan.number);
  }
  core_->open(now());
  events_.after(0, [this] { pump(); });
}

client::LocalTime CopiedProgram::now() const {
  client::LocalTime time;
  time.local_ns = kSecond + events_.now_ns() - clock_behind_ns_;
  time.tai_ns = kStartTai + time.local_ns;
  return time;
}

void CopiedProgram::restore(std::uint32_t seed, Nanoseconds after_ns, bool clock_runs_on) {
  kernel_ = Random(seed, 3);
  core_->reseed(seed, now());
  stopped_until_ns_ = events_.now_ns() + after_ns;
  if (!clock_runs_on) clock_behind_ns_ = after_ns;
  events_.at(stopped_until_ns_, [this] { pump(); });
}

bool CopiedProgram::believes(const Hold& hold) const {
  return runs() && hold.view->state(now().local_ns) != client::HolderState::kLost;
}

bool CopiedProgram::conflicts_with(const CopiedProgram& other) const {
  return std::ranges::any_of(holds_, [&](const Hold& own) {
    return std::ranges::any_of(other.holds_, [&](const Hold& each) {
      const bool shares = own.member.mode == Mode::kShared && each.member.mode == Mode::kShared;
      return own.member.name == each.member.name && !shares && believes(own) &&
             other.believes(each);
    });
  });
}

client::Operation CopiedProgram::choose() {
  const auto member = [this](std::uint64_t key) {
    return client::GroupMember{
        client::LockName(kWaitNamespace, key_name(static_cast<std::uint32_t>(key % plan_.keys))),
        choices_.chance(0.3) ? Mode::kShared : Mode::kExclusive};
  };
  const std::uint64_t key = choices_.below(plan_.keys);
  client::Operation operation;
  operation.op = plan_.keys > 1 && choices_.chance(0.2) ? Op::kAcquireGroup : Op::kAcquire;
  const client::GroupMember first = member(key);
  operation.name = first.name;
  operation.mode = first.mode;
  if (operation.op == Op::kAcquireGroup) operation.group = {first, member(key + 1)};
  operation.own_hold = plan_.seed % 2 == 0;
  if (choices_.chance(0.7)) operation.wait_ns = choices_.spread(kMillisecond, 2 * kSecond);
  return operation;
}

void CopiedProgram::submit(const client::Operation& operation) {
  operation_ = operation;
  operation_.patience_ns = 2 * kSecond;
  asked_ = core_->submit(operation_, now(), client::Sending::kAtOnce);
}

void CopiedProgram::act() {
  if (holds_.empty()) return submit(choose());
  const Hold hold = holds_.back();
  client::Operation operation;
  operation.name = hold.member.name;
  operation.token = hold.token;
  const bool upgrades = operation_.op == Op::kAcquire && hold.member.mode == Mode::kShared &&
                        !plan_.session.may_resume() && believes(hold) && choices_.chance(0.5);
  operation.op = upgrades ? Op::kConvert : Op::kRelease;
  operation.mode = upgrades ? Mode::kExclusive : hold.member.mode;
  if (!upgrades) holds_.pop_back();
  submit(operation);
}

void CopiedProgram::complete(const client::Completion& completion) {
  if (completion.id != asked_) return;
  asked_ = 0;
  acts_at_ns_ = now().local_ns + choices_.spread(kMillisecond, 500 * kMillisecond);
  const bool is_granted = completion.verdict == client::Verdict::kAnswered &&
                          completion.reply.status == wire::Status::kOk &&
                          completion.op != Op::kRelease;
  events_.trace("process " + std::to_string(plan_.number) + " " + wire::to_string(completion.op) +
                " " + operation_.name.key() + ": " + wire::to_string(completion.reply.status) +
                " token " + std::to_string(std::uint64_t{completion.reply.token}));
  if (!is_granted) return;
  ++grants_;
  if (completion.op == Op::kConvert) {
    holds_.back().member.mode = Mode::kExclusive;
    holds_.back().token = completion.reply.token;
  } else if (completion.op == Op::kAcquire) {
    holds_.push_back({{operation_.name, operation_.mode}, completion.reply.token, completion.lock});
  } else {
    for (std::size_t i = 0; i < completion.group.size(); ++i)
      holds_.push_back({operation_.group[i], completion.group[i].token, completion.group[i].lock});
  }
}

void CopiedProgram::receive(const Packet& packet) {
  if (!runs()) return;
  core_->receive(node_endpoint(0), packet.bytes, now());
  pump();
}

void CopiedProgram::pump() {
  if (!runs()) return;
  if (asked_ == 0 && now().local_ns >= acts_at_ns_) act();
  std::array<std::uint8_t, wire::kDatagramBytesMax> out;
  Endpoint to;
  while (const std::size_t bytes = core_->next_datagram(now(), out, to))
    send_({out.data(), out.data() + bytes});
  for (client::Completion completion; core_->next_completion(completion);) complete(completion);
  for (client::Event event; core_->next_event(event);) {
  }
  const Nanoseconds due_ns = std::min(core_->wake_at(), asked_ == 0 ? acts_at_ns_ : kNever);
  const Nanoseconds when_ns =
      events_.now_ns() + std::clamp(saturating_add(due_ns, -now().local_ns), kMicrosecond, kSecond);
  if (when_ns >= wake_ns_ && wake_ns_ > events_.now_ns()) return;
  wake_ns_ = when_ns;
  events_.at(when_ns, [this, when_ns] {
    if (when_ns == wake_ns_) pump();
  });
}

}  // namespace driftlock::sim
