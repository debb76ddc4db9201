// turn_client: one client that takes grants in advance, told when to take its lock. Talks to the
// test by lines:
//
//   turn_client SERVER KEY_FILE KEY
//   > open
//   < turn                   takes the lock, holds it for a moment and gives it back
//   > turn asked|local SENT US    whether the node was asked, datagrams sent meanwhile, how long
//   < keep                   takes the lock and holds it for longer than any grant in advance
//   > kept TOKEN             after that time it is held yet, and has been given back
#include <chrono>
#include <cstdio>
#include <iostream>
#include <memory>
#include <string>
#include <thread>

#include "hw/client/key_file.hpp"
#include "hw/client/udp_transport.hpp"
#include "src/client/blocking/client.hpp"

namespace driftlock {
namespace {

constexpr auto kHold = std::chrono::milliseconds(2);
constexpr auto kLongerThanAnyGrant = std::chrono::milliseconds(11'000);

class TurnClient {
 public:
  TurnClient(std::unique_ptr<Client> client, std::string key)
      : client_(std::move(client)), key_(std::move(key)) {}

  [[nodiscard]] bool turn() {
    const client::SessionCounters before = client_->counters();
    const auto begin = std::chrono::steady_clock::now();
    Result<LockAnswer> answer = client_->lock(key_, {.wait_ns = 10 * kSecond});
    const auto took = std::chrono::steady_clock::now() - begin;
    const client::SessionCounters after = client_->counters();
    if (!answer.ok() || !answer->lock) return false;
    std::this_thread::sleep_for(kHold);
    Result<wire::Status> released = client_->unlock(*answer->lock);
    if (!released.ok() || *released != wire::Status::kOk) return false;
    std::printf("turn %s %llu %lld\n",
                after.advances_used > before.advances_used ? "local" : "asked",
                static_cast<unsigned long long>(after.sent - before.sent),
                static_cast<long long>(
                    std::chrono::duration_cast<std::chrono::microseconds>(took).count()));
    return true;
  }

  [[nodiscard]] bool keep() {
    Result<LockAnswer> answer = client_->lock(key_, {.wait_ns = 10 * kSecond});
    if (!answer.ok() || !answer->lock) return false;
    std::this_thread::sleep_for(kLongerThanAnyGrant);
    if (!answer->lock->still_held()) return false;
    const auto token = static_cast<unsigned long long>(answer->lock->token());
    Result<wire::Status> released = client_->unlock(*answer->lock);
    if (!released.ok() || *released != wire::Status::kOk) return false;
    std::printf("kept %llu\n", token);
    return true;
  }

 private:
  std::unique_ptr<Client> client_;
  std::string key_;
};

int serve(const std::string& server, const std::string& key_file, const std::string& key) {
  const auto keys = load_key_file(key_file);
  if (!keys.ok()) return std::fprintf(stderr, "%s\n", keys.error().message.c_str()), 1;
  ClientOptions options;
  options.session.client_id = keys->front().id;
  options.session.client_key = keys->front().key;
  options.session.take_advances = true;
  auto client = connect_udp(server, options);
  if (!client.ok()) return std::fprintf(stderr, "%s\n", client.error().message.c_str()), 1;
  TurnClient turns(std::move(*client), key);
  std::puts("open");
  std::fflush(stdout);
  for (std::string line; std::getline(std::cin, line);) {
    const bool done = line == "turn" ? turns.turn() : line == "keep" && turns.keep();
    if (!done) return std::fprintf(stderr, "%s: failed\n", line.c_str()), 1;
    std::fflush(stdout);
  }
  return 0;
}

}  // namespace
}  // namespace driftlock

int main(int argc, char** argv) {
  if (argc != 4) {
    std::fprintf(stderr, "usage: turn_client SERVER KEY_FILE KEY\n");
    return 2;
  }
  return driftlock::serve(argv[1], argv[2], argv[3]);
}
