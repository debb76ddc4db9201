// soak_clients: honest sessions that come and go, take locks at random and now and then hold them
// through whatever happens to their node, until they are told to stop. One process sees them all,
// so that it can tell: was a lock held by two, was one lost that should have been kept? Reads
// lines:
//
//   soak_clients SERVER KEY_FILE SESSIONS KEYS
//   key N      sessions that open from now on have the key of client N
//   report     prints: pairs P sessions S refused R interrupted I lost L held_twice D
//   stop       ends all sessions and prints the same; exits 0 where L and D are 0
#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <mutex>
#include <optional>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "hw/client/key_file.hpp"
#include "hw/client/udp_transport.hpp"
#include "src/client/blocking/client.hpp"

namespace driftlock {
namespace {

// Longer than a restart takes, with the wait for leases of the life before.
constexpr Nanoseconds kPatienceNs = 60 * kSecond;
constexpr Nanoseconds kTermNs = 10 * kSecond;
constexpr std::uint64_t kPairsMax = 1000;  // of one session
constexpr std::uint64_t kLongHoldOneIn = 500;
constexpr int kLongHoldMsMax = 3000;

struct Findings {
  std::atomic<std::uint64_t> pairs{0};
  std::atomic<std::uint64_t> sessions{0};
  std::atomic<std::uint64_t> refused{0};      // acquires: the lock stayed busy, or the table full
  std::atomic<std::uint64_t> interrupted{0};  // operations whose answer a restart has swallowed
  std::atomic<std::uint64_t> lost{0};
  std::atomic<std::uint64_t> held_twice{0};
};

// Who holds a key, as its holder's own library sees it: that is what a program goes by.
class Ledger {
 public:
  Ledger(std::size_t keys, Findings& findings) : entries_(keys), findings_(findings) {}

  void granted(std::size_t key, const Lock& lock) {
    Entry& entry = entries_[key];
    const std::lock_guard guard(entry.mutex);
    if (entry.holder != nullptr && entry.holder->still_held()) {
      ++findings_.held_twice;
      std::printf("key %zu is held under token %lu and granted under %lu\n", key,
                  entry.holder->token(), lock.token());
    }
    entry.holder = &lock;
  }
  void giving_up(std::size_t key, const Lock& lock) {
    const std::lock_guard guard(entries_[key].mutex);
    if (entries_[key].holder == &lock) entries_[key].holder = nullptr;
  }

 private:
  struct Entry {
    std::mutex mutex;
    const Lock* holder = nullptr;
  };
  std::vector<Entry> entries_;
  Findings& findings_;
};

class Soak {
 public:
  Soak(std::string server, std::string key_file, std::size_t keys)
      : server_(std::move(server)), key_file_(std::move(key_file)), keys_(keys) {}

  void start(int sessions) {
    for (int i = 0; i < sessions; ++i) {
      threads_.emplace_back([this, i] { live(static_cast<std::uint64_t>(i)); });
    }
  }
  bool stop() {
    stopping_ = true;
    for (std::thread& thread : threads_) thread.join();
    return findings_.lost == 0 && findings_.held_twice == 0;
  }
  void use_key(std::uint64_t client_id) { client_id_ = client_id; }
  void report() const {
    std::printf("pairs %lu sessions %lu refused %lu interrupted %lu lost %lu held_twice %lu\n",
                findings_.pairs.load(), findings_.sessions.load(), findings_.refused.load(),
                findings_.interrupted.load(), findings_.lost.load(), findings_.held_twice.load());
    std::fflush(stdout);
  }

 private:
  void live(std::uint64_t seed) {
    std::mt19937_64 random(seed);
    while (!stopping_) {
      const std::unique_ptr<Client> client = connect();
      if (!client) continue;
      ++findings_.sessions;
      for (std::uint64_t left = random() % kPairsMax + 1; left > 0 && !stopping_; --left) {
        hold_one(*client, random);
      }
    }
  }

  std::unique_ptr<Client> connect() {
    const auto key = load_client_key(key_file_, client_id_.load());
    if (!key.ok()) {
      std::fprintf(stderr, "%s\n", key.error().message.c_str());
      std::_Exit(1);
    }
    ClientOptions options;
    options.session.client_id = key->id;
    options.session.client_key = key->key;
    options.session.term_ns = kTermNs;
    options.patience_ns = kPatienceNs;
    auto client = connect_udp(server_, options);
    if (client.ok()) return std::move(client).value();
    ++findings_.interrupted;
    std::printf("no session: %s\n", client.error().message.c_str());
    return nullptr;
  }

  void hold_one(Client& client, std::mt19937_64& random) {
    const std::size_t key = random() % keys_;
    Result<LockAnswer> answer =
        client.lock("soak/" + std::to_string(key), {.wait_ns = 30 * kSecond});
    if (!answer.ok()) {
      ++findings_.interrupted;
      return;
    }
    if (!answer->lock) {
      ++findings_.refused;
      return;
    }
    Lock& lock = *answer->lock;
    ledger_.granted(key, lock);
    if (random() % kLongHoldOneIn == 0) {
      std::this_thread::sleep_for(std::chrono::milliseconds(random() % kLongHoldMsMax));
    }
    const bool kept = lock.still_held();
    ledger_.giving_up(key, lock);
    Result<wire::Status> released = client.unlock(lock);
    if (!released.ok()) {
      ++findings_.interrupted;
    } else if (!kept || *released != wire::Status::kOk) {
      ++findings_.lost;
      std::printf("key %zu was lost: %s, released: %s\n", key, kept ? "held" : "not held",
                  wire::to_string(*released));
    } else {
      ++findings_.pairs;
    }
  }

  const std::string server_;
  const std::string key_file_;
  const std::size_t keys_;
  std::atomic<std::uint64_t> client_id_{1};
  std::atomic<bool> stopping_{false};
  Findings findings_;
  Ledger ledger_{keys_, findings_};
  std::vector<std::thread> threads_;
};

int obey(Soak& soak) {
  std::string word;
  while (std::cin >> word && word != "stop") {
    std::uint64_t client_id = 0;
    if (word == "report") soak.report();
    if (word == "key" && std::cin >> client_id) soak.use_key(client_id);
  }
  const bool good = soak.stop();
  soak.report();
  return good ? 0 : 1;
}

}  // namespace
}  // namespace driftlock

int main(int argc, char** argv) {
  if (argc != 5) {
    std::fputs("usage: soak_clients SERVER KEY_FILE SESSIONS KEYS\n", stderr);
    return 2;
  }
  driftlock::Soak soak(argv[1], argv[2], std::strtoull(argv[4], nullptr, 10));
  soak.start(std::atoi(argv[3]));
  return driftlock::obey(soak);
}
