// driftlock-eval worker: one client process of tools/eval/scenarios. It takes its lock, works,
// gives it back and waits. Single-threaded, so that what stops its work stops its renewals as well.
// SIGUSR1 begins its own fault, SIGTERM closes its session. It prints `TAI_NS NAME WHAT SESSION`
// for what happens: opened, lost and, with --tell-holds, granted and released.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <csignal>
#include <cstdio>
#include <memory>

#include "hw/client/agent_link.hpp"
#include "hw/client/key_file.hpp"
#include "hw/client/udp_transport.hpp"
#include "tools/eval/commands.hpp"
#include "tools/eval/worker_habits.hpp"

namespace driftlock::eval {
namespace {

struct WorkerOptions {
  std::string server;
  std::string key_file;
  std::string name = "worker";
  std::string lock = "lock";
  std::string work = "none";
  std::string file;
  double term_s = 0.0;
  double leak_bytes_per_second = 0.0;
  std::size_t heap_bytes = 0;
  bool loops = false;
  bool once = false;
  bool tell_holds = false;
  Habits habits;
};

volatile std::sig_atomic_t fault_begun = 0;
volatile std::sig_atomic_t stopping = 0;

class ScenarioWorker {
 public:
  ScenarioWorker(const WorkerOptions& options, const client::SessionOptions& session,
                 UdpTransport& transport, Work& work)
      : options_(options),
        transport_(transport),
        work_(work),
        core_(session, random_seed()),
        pace_(options.habits) {}

  void run() {
    turn_heap();
    core_.open(clock_.read());
    act_at_ns_ = clock_.local_ns() + pace_.think_ns(clock_.local_ns());
    while (stopping == 0) step();
    core_.close(clock_.read());
    for (int i = 0; i < 20 && !core_.is_closed(); ++i) step();
  }

 private:
  void step() {
    pace_.pause_if_due(clock_.local_ns());
    core_.observe(clock_.read());
    take_events();
    take_completions();
    const client::LocalTime now = clock_.read();
    if (core_.is_open() && pending_ == 0 && now.local_ns >= act_at_ns_) act(now);
    std::array<std::uint8_t, wire::kDatagramBytesMax> buffer;
    while (const std::size_t bytes = core_.next_datagram(now, buffer)) {
      static_cast<void>(transport_.send(transport_.servers().front(), {buffer.data(), bytes}));
    }
    const bool acts = core_.is_open() && pending_ == 0;
    const Nanoseconds until_ns = std::min(core_.wake_at(), acts ? act_at_ns_ : kNever);
    const Nanoseconds left_ns = std::clamp<Nanoseconds>(until_ns - now.local_ns, 0, 2 * kSecond);
    Endpoint from;
    const Result<std::size_t> received = transport_.receive(buffer, left_ns, from);
    if (received.ok() && received.value() > 0) {
      core_.receive({buffer.data(), received.value()}, clock_.read());
    }
  }

  void act(const client::LocalTime& now) {
    // The loop that never ends is inside a hold, and takes another lock.
    looping_ = options_.loops && fault_begun != 0 && token_ != 0;
    std::uint64_t& token = looping_ ? inner_token_ : token_;
    client::Operation operation;
    operation.name = client::LockName(0, looping_ ? options_.name + "/inner" : options_.lock);
    operation.op = token == 0 ? wire::Op::kAcquire : wire::Op::kRelease;
    operation.wait_ns = token == 0 ? kNever / 4 : 0;
    operation.token = std::exchange(token, 0);
    if (operation.token != 0 && !looping_ && options_.tell_holds) tell("released");
    pending_ = core_.submit(operation, now);
  }

  void take_completions() {
    client::Completion completion;
    while (core_.next_completion(completion)) {
      if (completion.id != pending_) continue;
      pending_ = 0;
      const bool granted = completion.lock != nullptr;
      (looping_ ? inner_token_ : token_) = granted ? completion.reply.token : 0;
      if (looping_) continue;
      if (granted) work();
      const Nanoseconds now_ns = clock_.local_ns();
      act_at_ns_ = now_ns + (granted ? pace_.hold_ns(now_ns) : pace_.think_ns(now_ns));
    }
  }

  void work() {
    if (options_.tell_holds) tell("granted");
    if (fault_begun == 0) healthy_at_ns_ = clock_.local_ns();
    const double faulty_s = static_cast<double>(clock_.local_ns() - healthy_at_ns_) / 1e9;
    if (fault_begun != 0) {
      work_.leak_up_to(static_cast<std::size_t>(faulty_s * options_.leak_bytes_per_second));
    }
    turn_heap();
    work_.run();
  }

  // Two thirds of the heap are live. Each hold adds garbage, which is collected once the heap is
  // full.
  void turn_heap() {
    constexpr std::size_t kPieces = 24;
    if (options_.heap_bytes == 0) return;
    const std::size_t pieces = heap_.size() % kPieces == 0 ? kPieces * 2 / 3 : heap_.size() + 1;
    heap_.resize(pieces, std::vector<char>(options_.heap_bytes / kPieces, 1));
  }

  void take_events() {
    client::Event event;
    while (core_.next_event(event)) {
      if (event.kind == client::EventKind::kOpened) opened();
      const bool lost = event.kind == client::EventKind::kLost;
      if (!lost && event.kind != client::EventKind::kRevoked) continue;
      if (stopping == 0) tell("lost");
      token_ = inner_token_ = 0;
      if (options_.once) stopping = 1;
    }
  }

  void opened() {
    tell("opened");
    if (std::optional<Will> will = core_.will()) {
      will->nodes = transport_.servers();
      agent_.leave(*will);
    }
  }

  void tell(const char* what) {
    std::printf("%lld %s %s %llu\n", static_cast<long long>(clock_.read().tai_ns),
                options_.name.c_str(), what, static_cast<unsigned long long>(core_.session_id()));
    std::fflush(stdout);
  }

  const WorkerOptions& options_;
  UdpTransport& transport_;
  Work& work_;
  SystemClock clock_;
  client::SessionCore core_;
  AgentLink agent_;
  std::vector<std::vector<char>> heap_;
  Pace pace_;
  std::uint64_t token_ = 0;
  std::uint64_t inner_token_ = 0;
  bool looping_ = false;
  client::OperationId pending_ = 0;
  Nanoseconds act_at_ns_ = 0;
  Nanoseconds healthy_at_ns_ = clock_.local_ns();
};

template <typename T>
void need(const Result<T>& result) {
  if (result.ok()) return;
  std::fprintf(stderr, "%s\n", result.error().message.c_str());
  throw CLI::RuntimeError(1);
}

void run_worker(const WorkerOptions& options) {
  std::signal(SIGUSR1, [](int) { fault_begun = 1; });
  std::signal(SIGTERM, [](int) { stopping = 1; });
  const Result<ClientKey> key = load_client_key(options.key_file, std::nullopt);
  need(key);
  const Result<std::unique_ptr<UdpTransport>> transport = UdpTransport::open(options.server);
  need(transport);
  Work work;
  need(work.open(options.work, options.file));
  client::SessionOptions session;
  session.client_id = key->id;
  session.client_key = key->key;
  session.life = random_seed().words[0];
  session.term_ns = static_cast<Nanoseconds>(options.term_s * 1e9);
  session.description = "program=" + options.name;
  ScenarioWorker(options, session, *transport.value(), work).run();
}

}  // namespace

void add_worker(CLI::App& app) {
  auto options = std::make_shared<WorkerOptions>();
  auto* command = app.add_subcommand("worker", "one client process of the failure scenarios");
  command->add_option("--server", options->server)->required();
  command->add_option("--key-file", options->key_file)->required();
  command->add_option("--name", options->name);
  command->add_option("--lock", options->lock);
  command->add_option("--term", options->term_s, "seconds; 0: the node's");
  command->add_option("--think", options->habits.think_s, "mean seconds between holds");
  command->add_option("--hold", options->habits.hold_s, "median seconds");
  command->add_option("--spread", options->habits.spread, "sigma of ln(hold)");
  command->add_flag("--bursts", options->habits.bursts);
  command->add_flag("--nights", options->habits.nights);
  command->add_flag("--pauses", options->habits.pauses);
  command->add_option("--work", options->work, "in each hold")
      ->check(CLI::IsMember({"none", "cpu", "memory", "disk"}));
  command->add_option("--file", options->file, "for work on memory or disk");
  command->add_option("--leak", options->leak_bytes_per_second, "fault: bytes a second");
  command->add_option("--heap", options->heap_bytes, "bytes at which its garbage is collected");
  command->add_flag("--loops", options->loops, "fault: takes and frees a lock without end");
  command->add_flag("--once", options->once, "ends when it has lost its session");
  command->add_flag("--tell-holds", options->tell_holds);
  command->add_option("--seed", options->habits.seed);
  command->callback([options] { run_worker(*options); });
}

}  // namespace driftlock::eval
