// Runs one path, and prints how many pairs of acquire and release it has counted. check.py counts
// its instructions, and tools/build-release trains the compiler with it. Without PATH it lists the
// paths.
//
// usage: count_instructions [PATH]
#include <condition_variable>
#include <cstdio>
#include <deque>
#include <map>
#include <mutex>

#include "src/client/blocking/client.hpp"
#include "tests/budget/standing_node.hpp"

namespace driftlock::budget {
namespace {

constexpr int kRounds = 8;  // as many go before, to fill the tables

std::size_t serve_pairs(Node kind) {
  const auto rig = std::make_unique<bench::MemoryRig<StandingNode>>(
      bench::Population{.encrypts = kind == Node::kEncrypted}, kind);
  for (int round = -kRounds; round < kRounds; ++round) {
    if (round == 0) rig->server().begin_counting();
    static_cast<void>(rig->sample());
  }
  return kRounds * bench::kSampleOperations / 2;
}

class StandingLocalClock final : public client::LocalClock {
 public:
  [[nodiscard]] client::LocalTime read() override { return {local_ns(), kNowNs, {}}; }
  [[nodiscard]] Nanoseconds local_ns() const override { return kSecond; }
};

// The node answers within send(). Once the client's own thread is parked, callers do all the work.
class InstantTransport final : public client::Transport, private client::DatagramWatch {
 public:
  [[nodiscard]] std::vector<Endpoint> servers() const override { return {kServer}; }
  [[nodiscard]] Status send(const Endpoint& /*to*/,
                            std::span<const std::uint8_t> datagram) override {
    run_counting(false, [this, &datagram] {
      const std::lock_guard held(mutex_);
      std::ranges::copy(datagram, port_.payload(0));
      port_.deliver(0, datagram.size());
      port_.start(1);
      node_.poll();
      answers_.emplace_back(port_.payload(0), port_.payload(0) + datagram.size());
    });
    return done();
  }
  [[nodiscard]] Result<std::size_t> receive(std::span<std::uint8_t> buffer,
                                            Nanoseconds /*timeout_ns*/, Endpoint& from) override {
    run_counting(false, [this, &buffer] {
      const std::lock_guard held(mutex_);
      buffer = buffer.first(answers_.empty() ? 0 : answers_.front().size());
      if (answers_.empty()) return;
      std::ranges::copy(answers_.front(), buffer.begin());
      answers_.pop_front();
    });
    from = kServer;
    return buffer.size();
  }
  void wake() override {}
  [[nodiscard]] client::DatagramWatch* watch() override { return this; }

  void park(bool must_park) {
    std::unique_lock held(mutex_);
    must_park_ = must_park;
    changed_.notify_all();
    changed_.wait(held, [this] { return is_parked_ || !must_park_; });
  }

 private:
  static constexpr Endpoint kServer{bench::kNode.ipv4, bench::kNode.udp_port};

  void wait(Nanoseconds /*timeout_ns*/) override {
    std::unique_lock held(mutex_);
    changed_.wait_for(held, std::chrono::milliseconds(1));
    is_parked_ = must_park_;
    changed_.notify_all();
    changed_.wait(held, [this] { return !must_park_; });
  }
  void mute(bool /*muted*/) override {}

  bench::MemoryPort port_{1};
  StandingNode node_{port_, {}, Node::kSigned};
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::vector<std::uint8_t>> answers_;
  bool must_park_ = false;
  bool is_parked_ = false;
};

using Operations = std::vector<client::Operation>;

void call_one_at_a_time(Client& client, Operations& operations) {
  for (const client::Operation& each : operations) {
    Result<LockAnswer> answer = client.lock(each.name.text());
    DRIFTLOCK_ASSERT(client.unlock(answer->lock.value()).value() == wire::Status::kOk);
  }
}

void call_pipelined(Client& client, Operations& operations) {
  static std::vector<client::Completion> answers(operations.size());
  for (const wire::Op op : {wire::Op::kAcquire, wire::Op::kRelease}) {
    for (client::Operation& each : operations) each.op = op;
    DRIFTLOCK_ASSERT(client.call_each(operations, answers).ok());
    for (std::size_t i = 0; i < operations.size(); ++i) {
      DRIFTLOCK_ASSERT(answers[i].verdict == client::Verdict::kAnswered &&
                       answers[i].reply.status == wire::Status::kOk);
      operations[i].token = op == wire::Op::kAcquire ? answers[i].reply.token : 0;
    }
  }
}

std::size_t call_pairs(void (*call)(Client&, Operations&), bool encrypts = false) {
  ClientOptions options;
  options.session.encrypt = encrypts;
  options.session.client_id = 1;
  options.session.client_key = bench::kClientKey;
  options.session.fresh_random = [bits = std::uint64_t{0}]() mutable { return ++bits; };
  auto owned = std::make_unique<InstantTransport>();
  InstantTransport& transport = *owned;
  const std::unique_ptr<Client> client =
      Client::connect(options, std::move(owned), std::make_unique<StandingLocalClock>()).value();
  Operations operations(256);
  for (std::size_t i = 0; i < operations.size(); ++i)
    operations[i].name = {0, "job/" + std::to_string(i)};
  transport.park(true);
  const auto run = [&] {
    for (int round = 0; round < kRounds; ++round) call(*client, operations);
  };
  run();
  run_alone_counting(run);
  transport.park(false);
  return kRounds * operations.size();
}

}  // namespace
}  // namespace driftlock::budget

int main(int argc, char** argv) {
  namespace budget = driftlock::budget;
  const std::map<std::string, std::size_t (*)()> paths{
      {"node_signed", [] { return budget::serve_pairs(budget::Node::kSigned); }},
      {"node_encrypted", [] { return budget::serve_pairs(budget::Node::kEncrypted); }},
      {"node_in_cluster", [] { return budget::serve_pairs(budget::Node::kInCluster); }},
      {"client_blocking", [] { return budget::call_pairs(budget::call_one_at_a_time); }},
      {"client_encrypted", [] { return budget::call_pairs(budget::call_one_at_a_time, true); }},
      {"client_pipelined", [] { return budget::call_pairs(budget::call_pipelined); }}};
  if (argc == 1) {
    for (const auto& [name, run] : paths) std::puts(name.c_str());
    return 0;
  }
  const auto path = paths.find(argc == 2 ? argv[1] : "");
  if (path == paths.end()) return 2;
  std::printf("%zu\n", path->second());
  return 0;
}
