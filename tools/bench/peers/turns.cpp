// bench_turns: one lock in a running service on loopback, as a blocking program meets it.
//
//   bench_turns SERVICE PORT NAME acquire PAUSE_US   prints the median microseconds of an acquire
//   bench_turns SERVICE PORT NAME pass PROCESSES     the same from a release to another's grant
//   bench_turns SERVICE PORT NAME rate PROCESSES     pairs a second, each process with its own lock
//   bench_turns SERVICE PORT NAME hold LEASE_S       prints `asks` and `granted BOOTTIME_NS`, and
//   stays
//
// NAME is a number, or for driftlock `new`: another name each time. driftlock is found by its
// environment variables; LEASE_S is etcd's.
#include <libpq-fe.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <memory>

#include "hw/os/monotonic_time.hpp"
#include "src/api/driftlock.h"
#include "tools/bench/peers/locker.hpp"
#include "tools/bench/rig.hpp"

namespace driftlock::bench {
namespace {

constexpr Nanoseconds kRoundNs = 500 * kMillisecond;

Locker postgresql_locker(std::uint16_t tcp_port, const std::string& name) {
  const std::string where = "host=127.0.0.1 user=postgres port=" + std::to_string(tcp_port);
  const std::shared_ptr<PGconn> connection(PQconnectdb(where.c_str()), PQfinish);
  const auto prepared = [&](const std::string& function) {
    PQclear(PQprepare(connection.get(), function.c_str(),
                      ("SELECT " + function + "(" + name + ")").c_str(), 0, nullptr));
    return [connection, function] {
      PGresult* const result =
          PQexecPrepared(connection.get(), function.c_str(), 0, nullptr, nullptr, nullptr, 1);
      if (PQresultStatus(result) != PGRES_TUPLES_OK) give_up(PQerrorMessage(connection.get()));
      PQclear(result);
    };
  };
  return {prepared("pg_advisory_lock"), prepared("pg_advisory_unlock")};
}

Locker library_locker(const std::string& name) {
  const auto check = [](int status) {
    if (status != DRIFTLOCK_OK) give_up("driftlock: status " + std::to_string(status));
  };
  driftlock_client* connected = nullptr;
  check(driftlock_connect(nullptr, &connected));
  const std::shared_ptr<driftlock_client> client(connected, driftlock_disconnect);
  const auto lock = std::make_shared<driftlock_lock*>();
  driftlock_lock_options options{};
  options.size = sizeof(options);
  options.wait_ns = DRIFTLOCK_FOREVER;
  return {[=, key = name, count = 0]() mutable {
            if (name == "new") key = std::to_string(getpid()) + "/" + std::to_string(++count);
            check(driftlock_acquire(client.get(), key.data(), key.size(), &options, lock.get()));
          },
          [=] { check(driftlock_release(*lock)); }};
}

Locker locker_of(const std::vector<std::string>& words, std::uint64_t lease_s = 60) {
  const auto port = static_cast<std::uint16_t>(std::stoi(words[1]));
  if (words[0] == "driftlock") return library_locker(words[2]);
  if (words[0] == "postgresql") return postgresql_locker(port, words[2]);
  if (words[0] == "etcd") return etcd_locker(port, words[2], lease_s);
  if (words[0] != "redis" && words[0] != "memcached") give_up("no such service: " + words[0]);
  return scripted_locker(words[0] == "redis" ? kRedis : kMemcached, port, words[2]);
}

std::vector<double> time_acquires(const Locker& lock, unsigned pause_us) {
  std::vector<double> took_ns;
  for (const Nanoseconds end_ns = boottime_ns() + kRoundNs; boottime_ns() < end_ns;) {
    if (pause_us != 0) usleep(pause_us);
    const Nanoseconds begin_ns = boottime_ns();
    lock.acquire();
    took_ns.push_back(static_cast<double>(boottime_ns() - begin_ns));
    lock.release();
  }
  return took_ns;
}

// Shared by the processes. The lock that is measured guards the last two fields.
struct Relay {
  std::atomic<unsigned> connected = 0;
  std::atomic<std::size_t> turns = 0;
  std::atomic<bool> is_over = false;
  Nanoseconds released_ns = 0;
  std::array<double, 256> took_ns{};
};

// Holds for 0.5 to 1.5 ms, and asks again only after another process has had its turn. With a fixed
// time, polling waiters would fall into step with the releases.
void take_turns(const Locker& lock, Relay& relay, unsigned processes) {
  for (++relay.connected; relay.connected < processes;) usleep(10'000);
  for (const Nanoseconds end_ns = boottime_ns() + kRoundNs; !relay.is_over;) {
    lock.acquire();
    const Nanoseconds now_ns = boottime_ns();
    const std::size_t turn = relay.turns;
    if (!relay.is_over) {
      relay.took_ns[turn] = static_cast<double>(now_ns - relay.released_ns);
      relay.is_over = ++relay.turns == relay.took_ns.size() || (turn >= 8 && now_ns > end_ns);
      usleep(static_cast<unsigned>(500 + turn * 618 % 1000));
    }
    relay.released_ns = boottime_ns();
    lock.release();
    do {
      usleep(300);
    } while (relay.turns == turn + 1 && !relay.is_over);
  }
}

// Runs work(relay, index) in each process, and waits for all.
template <typename Work>
const Relay& in_processes(unsigned processes, const Work& work) {
  void* const memory =
      mmap(nullptr, sizeof(Relay), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  Relay& relay = *new (memory) Relay;
  for (unsigned i = 0; i < processes; ++i) {
    if (fork() != 0) continue;
    alarm(60);  // in case another process has failed
    work(relay, i);
    _exit(0);
  }
  for (int status = 0; wait(&status) > 0;) {
    if (status != 0) give_up("a process has failed");
  }
  return relay;
}

double pairs_per_second(std::vector<std::string> words, unsigned processes) {
  const auto count_pairs = [&](Relay& relay, unsigned index) {
    words[2] = std::to_string(std::stoul(words[2]) * processes + index);
    const Locker lock = locker_of(words);
    for (++relay.connected; relay.connected < processes;) usleep(1000);
    relay.turns += time_acquires(lock, 0).size();
  };
  return static_cast<double>(in_processes(processes, count_pairs).turns) * kSecond / kRoundNs;
}

std::vector<double> time_hand_overs(const std::vector<std::string>& words, unsigned processes) {
  if (processes < 2) give_up("a hand-over needs two processes");
  const Relay& relay = in_processes(
      processes, [&](Relay& shared, unsigned) { take_turns(locker_of(words), shared, processes); });
  return {relay.took_ns.begin() + relay.turns / 4,
          relay.took_ns.begin() + relay.turns};  // after the start
}

void hold(const Locker& lock) {
  dprintf(STDOUT_FILENO, "asks\n");
  lock.acquire();
  dprintf(STDOUT_FILENO, "granted %ld\n", boottime_ns());
  static_cast<void>(std::getchar());
}

void run(const std::vector<std::string>& words) {
  if (words.size() != 5)
    give_up("usage: bench_turns SERVICE PORT NAME acquire|pass|rate|hold NUMBER");
  const auto number = static_cast<unsigned>(std::stoul(words[4]));
  if (words[3] == "hold") return hold(locker_of(words, number));
  if (words[3] == "rate")
    return static_cast<void>(std::printf("%.0f\n", pairs_per_second(words, number)));
  const std::vector<double> took_ns =
      words[3] == "pass" ? time_hand_overs(words, number) : time_acquires(locker_of(words), number);
  std::printf("%.1f\n", quantile(took_ns, 0.5) / 1e3);
}

}  // namespace
}  // namespace driftlock::bench

int main(int argc, char** argv) {
  driftlock::bench::run({argv + 1, argv + argc});
}
