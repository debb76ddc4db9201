#include "tests/sim/simulator/client.hpp"

#include <algorithm>

#include "tests/sim/simulator/piped_core.hpp"

namespace driftlock::sim {
namespace {

using client::Completion;
using client::Event;
using client::EventKind;

// In a row, a microsecond after each other; rounding of clocks makes one or two.
constexpr std::uint32_t kWakesInVainMax = 1000;

// Each record's operation, request slot, sequence and token, and an answer's status and map.
std::string records_in(std::span<const std::uint8_t> datagram, bool answers) {
  std::string text;
  for (std::size_t i = 0; wire::datagram_bytes(i + 1) <= datagram.size(); ++i) {
    const auto reply = wire::load<wire::Reply>(wire::record(datagram.data(), i));
    if (reply.op == wire::Op::kMore) continue;
    text += std::string(" [") + wire::to_string(reply.op) + " " + std::to_string(reply.slot) + "." +
            std::to_string(reply.sequence) + " ";
    text += answers ? std::to_string(reply.token) + " " + wire::to_string(reply.status) + " map " +
                          std::to_string(reply.map_version)
                    : std::to_string(wire::token_of(
                          wire::load<wire::Request>(wire::record(datagram.data(), i))));
    text += "]";
  }
  return text;
}

}  // namespace

SimClient::SimClient(Events& events, Network& network, Oracle& oracle, check::History& history,
                     const ClientPlan& plan, Random random)
    : events_(events),
      network_(network),
      oracle_(oracle),
      history_(history),
      plan_(plan),
      random_(random),
      counter_(random_.between(kSecond, 1000 * kSecond)) {
  set_drift(0.2 * random_.both_ways());
  offset_ns_ = random_.between(-kSecond, kSecond);
}

std::string SimClient::describe() const {
  if (core_ == nullptr) return "down";
  std::string text = core_->is_open() ? "open" : "not open";
  if (!core_->idle()) text += ", busy,";
  for (const Task& task : tasks_) {
    text += task.doing == Doing::kThinking     ? " thinking"
            : task.doing == Doing::kAcquiring  ? " acquiring"
            : task.doing == Doing::kHolding    ? " holding"
            : task.doing == Doing::kConverting ? " converting"
            : task.doing == Doing::kStoring    ? " storing"
                                               : " releasing";
  }
  return text;
}

void SimClient::trace(const std::string& line) const {
  events_.trace("client " + std::to_string(plan_.index) + " " + line);
}

void SimClient::start() {
  ++life_;
  trace("starts");
  const SecretKey seed{{random_.next(), random_.next(), random_.next(), random_.next()}};
  if (plan_.core.empty()) {
    client::SessionOptions options = plan_.session;
    options.fresh_random = [kernel = Random(seed.words[0], 0)]() mutable { return kernel.next(); };
    core_ = std::make_unique<LibraryCore>(options, seed, plan_.servers, plan_.index % 3 == 2);
  } else {
    core_ = std::make_unique<PipedCore>(events_, plan_.core, plan_.session,
                                        static_cast<std::uint32_t>(random_.next()), plan_.servers,
                                        plan_.index);
  }
  tasks_.assign(plan_.tasks, Task{});
  wake_ns_ = kNever;
  core_->open(read());
  if (working_) {
    for (std::size_t i = 0; i < tasks_.size(); ++i) begin_task(i);
  }
  if (probing_ && !probed_) probe();
  pump();
}

void SimClient::crash() {
  if (core_ == nullptr) return;
  trace("crashes");
  for (Task& task : tasks_) drop(task);
  if (const auto will = core_->will(); will && plan_.has_agent)
    agent_.report_death(*will, random_.spread(10 * kMicrosecond, 3 * kSecond));
  ++life_;
  core_.reset();
  socket_.clear();
  missed_.clear();
  paused_until_ns_ = kLongAgo;
}

void SimClient::pause(Nanoseconds until_ns) {
  if (core_ == nullptr || until_ns <= paused_until_ns_) return;
  paused_until_ns_ = until_ns;
  trace("is stopped");
  if (const auto will = core_->will(); will && plan_.has_agent) agent_.report_alive(*will);
  const std::uint64_t life = life_;
  events_.at(until_ns, [this, life] {
    if (life != life_ || events_.now_ns() < paused_until_ns_) return;
    trace("goes on");
    oracle_.check_client(plan_.index);  // its program asks before anything else runs
    std::vector<Packet> socket;
    socket.swap(socket_);
    for (Packet& packet : socket) receive(std::move(packet));
    std::vector<std::function<void()>> missed;
    missed.swap(missed_);
    for (const auto& action : missed) {
      if (life == life_) action();
    }
    pump();
  });
}

void SimClient::set_drift(double part) {
  drift_ = std::clamp(part, -1.0, 1.0);
  const double bound = plan_.session.drift_bound;
  counter_.set_rate(events_.now_ns(), 1.0 + 0.98 * drift_ * bound / (1.0 + bound));
  plan_wake();
}

void SimClient::walk(Random& random, bool on) {
  walking_ = on;
  if (!on) return;
  set_drift(drift_ + 0.3 * random.both_ways());
  events_.after(100 * kMillisecond, [this, &random] {
    if (walking_) walk(random, true);
  });
}

client::LocalTime SimClient::read() {
  client::LocalTime time;
  time.local_ns = local_ns();
  if (!plan_.synchronized) {
    time.tai_ns = kStartTai + time.local_ns + offset_ns_;
    return time;
  }
  if (events_.now_ns() >= error_until_ns_) {
    error_until_ns_ = events_.now_ns() + 200 * kMillisecond;
    error_ns_ =
        static_cast<Nanoseconds>(random_.both_ways() * static_cast<double>(plan_.half_width_ns));
  }
  time.tai_ns = events_.true_tai() + error_ns_;
  time.tai = Interval::around(time.tai_ns, plan_.half_width_ns);
  time.state = ClockState::kSync;
  return time;
}

void SimClient::receive(Packet packet) {
  agent_.receive(packet);
  if (core_ == nullptr || packet.port != static_cast<std::uint16_t>(1000 + life_)) return;
  constexpr std::size_t kSocketMax = 64;
  if (events_.now_ns() < paused_until_ns_) {
    if (socket_.size() < kSocketMax) socket_.push_back(std::move(packet));
    return;
  }
  if (events_.tracing() && !packet.tampered)
    trace("<- node " + std::to_string(packet.node + 1) + records_in(packet.bytes, true));
  if (core_->receive(node_endpoint(packet.node), packet.bytes, read()) && packet.tampered) {
    events_.violate("forgery", "a client took a datagram that the node did not sign");
  }
  pump();
  oracle_.check_client(plan_.index);
}

void SimClient::hear(const Event& event) {
  trace("event " + std::to_string(static_cast<int>(event.kind)) + " " +
        wire::to_string(event.status));
  if (event.kind == EventKind::kLost) ++sessions_lost_;
  if (event.kind == EventKind::kClockStepped && !plan_.node_clock_is_set &&
      !events_.step_is_counted) {
    events_.violate("clock", "a client finds the node's clock stepped, which it was not");
  }
  if (event.kind == EventKind::kClosed && !closing_) {
    reopened_ns_ = events_.now_ns();
    core_->open(read());
  }
}

void SimClient::pump() {
  if (core_ == nullptr || events_.now_ns() < paused_until_ns_) return;
  const std::uint64_t life = life_;
  std::uint32_t rounds = 0;
  for (bool more = true; more && life == life_;) {
    if (++rounds > kWakesInVainMax) {
      return events_.violate("spin", "a client has news without end at one instant");
    }
    more = false;
    Completion completion;
    while (core_->next_completion(completion)) complete(completion);
    Event event;
    while (core_->next_event(event)) hear(event);
    std::array<std::uint8_t, wire::kDatagramBytesMax> out;
    Endpoint to;
    while (const std::size_t bytes = core_->next_datagram(read(), out, to)) {
      if (events_.tracing())
        trace("-> node " + std::to_string(node_at(to) + 1) +
              records_in({out.data(), bytes}, false));
      network_.send({plan_.index,
                     node_at(to),
                     static_cast<std::uint16_t>(1000 + life_),
                     true,
                     false,
                     {out.begin(), out.begin() + static_cast<std::ptrdiff_t>(bytes)}});
      more = true;
    }
    // What came of that: nothing may be due any more, and nobody look again.
    if (core_->next_completion(completion)) {
      complete(completion);
      more = true;
    }
    if (life == life_ && core_->next_event(event)) {
      hear(event);
      more = true;
    }
  }
  plan_wake();
}

void SimClient::plan_wake() {
  if (core_ == nullptr) return;
  const Nanoseconds local = core_->wake_at();
  if (local == kNever) return;
  // It says that something is due, does nothing about it, and says so again: a busy loop.
  wakes_in_vain_ = local <= local_ns() ? wakes_in_vain_ + 1 : 0;
  if (wakes_in_vain_ > kWakesInVainMax) {
    return events_.violate("spin", "a client wants to be woken at once, again and again");
  }
  const Nanoseconds when = std::max(counter_.when(local), events_.now_ns() + kMicrosecond);
  if (when >= wake_ns_ && wake_ns_ > events_.now_ns()) return;
  wake_ns_ = when;
  const std::uint64_t life = life_;
  events_.at(when, [this, life, when] {
    if (life != life_ || when != wake_ns_) return;
    wake_ns_ = kNever;
    pump();  // later, if it is stopped
  });
}

}  // namespace driftlock::sim
