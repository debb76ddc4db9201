#include "tools/bench/peers/library_peer.hpp"

#include <algorithm>
#include <atomic>
#include <thread>

#include "hw/connect.hpp"
#include "hw/key_file.hpp"
#include "hw/udp_transport.hpp"
#include "tools/bench/rig.hpp"

namespace driftlock::bench {
namespace {

std::unique_ptr<Client> open_client(const std::string& server, const ClientKey& key,
                                    std::size_t locks) {
  ClientOptions options;
  use_key(key, "", options.session);
  options.session.slots =
      static_cast<std::uint8_t>(std::clamp<std::size_t>(locks, 2, wire::kSlotsMax));
  return or_give_up(connect_udp(server, std::move(options)));
}

// A program that waits for each answer.
Pairs run_blocking(const std::string& server, const ClientKey& key, double seconds) {
  const std::unique_ptr<Client> client = open_client(server, key, 1);
  Pairs pairs;
  const std::uint64_t begin = read_ticks();
  const std::uint64_t end = begin + ticks_of_ms(1e3 * seconds);
  std::uint64_t now = begin;
  while (now < end) {
    LockAnswer answer = or_give_up(client->lock("library"));
    pairs.acquire_ticks.push_back(read_ticks() - now);
    if (!answer.lock) give_up(std::string("driftlock: ") + wire::to_string(answer.status));
    static_cast<void>(or_give_up(client->unlock(*answer.lock)));
    ++pairs.count;
    now = read_ticks();
  }
  pairs.seconds = 1e-6 * microseconds(now - begin);
  return pairs;
}

// One client and its locks, each taken and given back by turns: the answer to one operation begins
// the next, on the library's own thread.
class Chain {
 public:
  Chain(const std::string& server, const ClientKey& key, std::size_t number, std::size_t locks)
      : tokens_(locks), begun_ticks_(locks), client_(open_client(server, key, locks)) {
    for (std::size_t i = 0; i < locks; ++i) {
      names_.emplace_back(0, "library/" + std::to_string(number * locks + i));
    }
  }
  ~Chain() { client_.reset(); }  // its callbacks use the rest
  Chain(const Chain&) = delete;
  Chain& operator=(const Chain&) = delete;

  void begin() {
    left_ = names_.size();
    for (std::size_t i = 0; i < names_.size(); ++i) acquire(i);
  }
  // Once every lock is given back.
  void end(Pairs& pairs) {
    stopping_ = true;
    while (left_ != 0) std::this_thread::sleep_for(std::chrono::microseconds(100));
    pairs.count += count_;
    pairs.acquire_ticks.insert(pairs.acquire_ticks.end(), ticks_.begin(), ticks_.end());
  }

 private:
  static const client::Completion& answer_in(const Result<client::Completion>& result) {
    if (!result.ok()) give_up("driftlock: " + result.error().message);
    if (result->reply.status != wire::Status::kOk) {
      give_up(std::string("driftlock: ") + wire::to_string(result->reply.status));
    }
    return result.value();
  }
  void acquire(std::size_t lock) {
    client::Operation operation;
    operation.op = wire::Op::kAcquire;
    operation.name = names_[lock];
    begun_ticks_[lock] = read_ticks();
    client_->start(operation, [this, lock](auto, const Result<client::Completion>& result) {
      tokens_[lock] = answer_in(result).reply.token;
      ticks_.push_back(read_ticks() - begun_ticks_[lock]);
      release(lock);
    });
  }
  void release(std::size_t lock) {
    client::Operation operation;
    operation.op = wire::Op::kRelease;
    operation.name = names_[lock];
    operation.token = tokens_[lock];
    client_->start(operation, [this, lock](auto, const Result<client::Completion>& result) {
      static_cast<void>(answer_in(result));
      ++count_;
      if (stopping_) {
        --left_;
      } else {
        acquire(lock);
      }
    });
  }

  std::vector<client::LockName> names_;
  std::vector<std::uint64_t> tokens_;
  std::vector<std::uint64_t> begun_ticks_;
  std::vector<std::uint64_t> ticks_;  // of the answers to acquires
  std::uint64_t count_ = 0;
  std::atomic<bool> stopping_{false};
  std::atomic<std::size_t> left_{0};  // locks that are taken and given back still
  std::unique_ptr<Client> client_;
};

}  // namespace

Pairs run_library_peer(const NodeAddress& address, const Pressure& pressure) {
  const ClientKey key = or_give_up(load_client_key(address.key_file, std::nullopt));
  const std::string server = address.ipv4 + ":" + std::to_string(address.udp_port);
  if (pressure.connections * pressure.batch == 1) {
    return run_blocking(server, key, pressure.seconds);
  }
  std::vector<std::unique_ptr<Chain>> chains;
  for (std::size_t i = 0; i < pressure.connections; ++i) {
    chains.push_back(std::make_unique<Chain>(server, key, i, pressure.batch));
  }
  Pairs pairs;
  const std::uint64_t begin = read_ticks();
  for (const auto& chain : chains) chain->begin();
  std::this_thread::sleep_for(std::chrono::duration<double>(pressure.seconds));
  for (const auto& chain : chains) chain->end(pairs);
  pairs.seconds = 1e-6 * microseconds(read_ticks() - begin);
  return pairs;
}

}  // namespace driftlock::bench
