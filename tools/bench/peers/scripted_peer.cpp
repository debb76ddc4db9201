#include "tools/bench/peers/scripted_peer.hpp"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <vector>

#include "tools/bench/peers/locker.hpp"
#include "tools/bench/peers/loopback.hpp"
#include "tools/bench/rig.hpp"

namespace driftlock::bench {
namespace {

constexpr const char* kToken = "0123456789abcdef";  // who holds it
constexpr const char* kTermMs = "5000";
// The release that Redis documents for SET NX: only what is still one's own.
constexpr const char* kReleaseScript =
    "if redis.call('get',KEYS[1])==ARGV[1] then return redis.call('del',KEYS[1]) else return 0 end";

constexpr const char* kReleaseSha = "b998f9dfb154cdbea8cda65ad5177aadf0e945a2";

std::string resp(const std::vector<std::string>& words) {
  std::string out = "*" + std::to_string(words.size()) + "\r\n";
  for (const std::string& word : words) {
    out += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  }
  return out;
}

// ZooKeeper's Jute (src/zookeeper.jute, ClientCnxn): big-endian numbers, strings with their length.
class Jute {
 public:
  Jute& number(std::int64_t value, std::size_t bytes) {
    for (std::size_t i = bytes; i-- > 0;) bytes_ += static_cast<char>(value >> (8 * i));
    return *this;
  }
  Jute& text(const std::string& value) {
    number(static_cast<std::int64_t>(value.size()), 4);
    bytes_ += value;
    return *this;
  }
  [[nodiscard]] std::string framed() const { return Jute().text(bytes_).bytes_; }

 private:
  std::string bytes_;
};

// The answer's header is xid, zxid, err; the zxid is whatever the server has come to.
Exchange zookeeper(const Jute& request, const Jute& result) {
  constexpr std::size_t kZxidAt = 8;
  Exchange exchange{request.framed(), result.framed(), {}};
  exchange.any.assign(exchange.answer.size(), 0);
  exchange.any.replace(kZxidAt, 8, 8, kAny);
  return exchange;
}

class Connection {
 public:
  Connection(const ScriptedLock& lock, std::uint16_t tcp_port, std::size_t number,
             std::size_t batch, bool blocks)
      : socket_(connect_loopback(tcp_port)), flags_(blocks ? 0 : MSG_DONTWAIT) {
    for (std::size_t i = 0; i < batch; ++i) {
      const std::string key = "bench/" + std::to_string(1'000'000 + number * batch + i);
      append(acquires_, lock.acquire(key));
      append(releases_, lock.release(key));
    }
    const Exchange greeting = lock.greet();
    send_to(socket_, greeting.request);
    expect(greeting);
  }
  ~Connection() { close(socket_); }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  void begin() {
    sent_ticks_ = read_ticks();
    send_to(socket_, acquires_.request);
  }
  // Takes the answers under way and sends the other half of the pairs.
  void turn(Pairs& pairs, std::size_t batch) {
    expect(releasing_ ? releases_ : acquires_);
    const std::uint64_t now = read_ticks();
    if (releasing_) {
      pairs.count += batch;
    } else {
      pairs.acquire_ticks.push_back(now - sent_ticks_);
    }
    releasing_ = !releasing_;
    sent_ticks_ = now;
    send_to(socket_, releasing_ ? releases_.request : acquires_.request);
  }
  // Leaves nothing behind for the next run.
  void end() {
    expect(releasing_ ? releases_ : acquires_);
    if (releasing_) return;
    send_to(socket_, releases_.request);
    expect(releases_);
  }

 private:
  static void append(Exchange& to, const Exchange& more) {
    to.request += more.request;
    to.answer += more.answer;
    to.any += more.any;
  }
  // Polls for a while before it sleeps, as driftlock's client does: a sleeping thread is woken
  // late.
  void expect(const Exchange& exchange) {
    const std::string& answer = exchange.answer;
    received_.resize(answer.size());
    pollfd readable{socket_, POLLIN, 0};
    int idle = 0;
    for (std::size_t had = 0; had < answer.size();) {
      const ssize_t now = recv(socket_, received_.data() + had, answer.size() - had, flags_);
      if (now < 0 && errno == EAGAIN) {
        if (++idle > kIdlePollsMax) static_cast<void>(poll(&readable, 1, 1));
        continue;
      }
      if (now <= 0) give_up("the server hung up");
      had += static_cast<std::size_t>(now);
    }
    for (std::size_t i = 0; i < exchange.any.size(); ++i) {
      if (exchange.any[i] == kAny) received_[i] = answer[i];
    }
    if (received_ != answer) {
      give_up("answered " + received_.substr(0, 100) + "\ninstead of " + answer.substr(0, 100));
    }
  }

  int socket_;
  int flags_;  // of recv()
  Exchange acquires_;
  Exchange releases_;
  std::string received_;
  std::uint64_t sent_ticks_ = 0;
  bool releasing_ = false;
};

}  // namespace

const ScriptedLock kRedis = {
    [] {
      return Exchange{resp({"SCRIPT", "LOAD", kReleaseScript}),
                      "$40\r\n" + std::string(kReleaseSha) + "\r\n"};
    },
    [](const std::string& key) {
      return Exchange{resp({"SET", key, kToken, "NX", "PX", kTermMs}), "+OK\r\n"};
    },
    [](const std::string& key) {
      return Exchange{resp({"EVALSHA", kReleaseSha, "1", key, kToken}), ":1\r\n"};
    }};

const ScriptedLock kMemcached = {
    [] {
      return Exchange{"mn\r\n", "MN\r\n"};
    },
    [](const std::string& key) {
      return Exchange{"add " + key + " 0 5 16\r\n" + kToken + "\r\n", "STORED\r\n"};
    },
    [](const std::string& key) {
      return Exchange{"delete " + key + "\r\n", "DELETED\r\n"};
    }};

const ScriptedLock kZooKeeper = {
    [] {
      // ConnectRequest: protocol, last zxid, time-out, session, password, not read-only.
      const Jute request =
          Jute().number(0, 4).number(0, 8).number(30'000, 4).number(0, 8).text("").number(0, 1);
      const std::string any(4 + 4 + 8 + 4 + 16 + 1, 0);
      Exchange exchange{request.framed(), Jute().text(any).framed().substr(4), {}};
      exchange.any.assign(exchange.answer.size(), kAny);
      return exchange;
    },
    [](const std::string& key) {
      constexpr int kCreate = 1;
      constexpr int kAll = 31;  // permissions
      constexpr int kEphemeral = 1;
      const std::string path = "/" + key.substr(key.find('/') + 1);
      return zookeeper(Jute()
                           .number(1, 4)
                           .number(kCreate, 4)
                           .text(path)
                           .text(kToken)
                           .number(1, 4)
                           .number(kAll, 4)
                           .text("world")
                           .text("anyone")
                           .number(kEphemeral, 4),
                       Jute().number(1, 4).number(0, 8).number(0, 4).text(path));
    },
    [](const std::string& key) {
      constexpr int kDelete = 2;
      return zookeeper(Jute()
                           .number(2, 4)
                           .number(kDelete, 4)
                           .text("/" + key.substr(key.find('/') + 1))
                           .number(-1, 4),
                       Jute().number(2, 4).number(0, 8).number(0, 4));
    }};

Locker scripted_locker(const ScriptedLock& lock, std::uint16_t tcp_port, const std::string& name) {
  const auto succeeds = [socket = connect_loopback(tcp_port)](const Exchange& exchange) {
    send_to(socket, exchange.request);
    std::array<char, 128> answer;
    const ssize_t bytes = recv(socket, answer.data(), answer.size(), 0);
    if (bytes <= 0) give_up("the server hung up");
    return std::string_view(answer.data(), static_cast<std::size_t>(bytes)) == exchange.answer;
  };
  if (!succeeds(lock.greet())) give_up("the server does not greet");
  return {[succeeds, acquire = lock.acquire(name)] {
            while (!succeeds(acquire)) usleep(1000);
          },
          [succeeds, release = lock.release(name)] {
            if (!succeeds(release)) give_up("the lock was lost");
          }};
}

Pairs run_scripted_peer(const ScriptedLock& lock, std::uint16_t tcp_port,
                        const Pressure& pressure) {
  std::vector<std::unique_ptr<Connection>> connections;
  for (std::size_t i = 0; i < pressure.connections; ++i) {
    connections.push_back(
        std::make_unique<Connection>(lock, tcp_port, i, pressure.batch, pressure.threads));
  }
  const auto drive = [&pressure](std::span<const std::unique_ptr<Connection>> some) {
    Pairs pairs;
    const std::uint64_t begin = read_ticks();
    const std::uint64_t end = begin + ticks_of_ms(1e3 * pressure.seconds);
    for (const auto& connection : some) connection->begin();
    while (read_ticks() < end) {
      for (const auto& connection : some) connection->turn(pairs, pressure.batch);
    }
    pairs.seconds = 1e-6 * microseconds(read_ticks() - begin);
    for (const auto& connection : some) connection->end();
    return pairs;
  };
  if (!pressure.threads) return drive(connections);
  return in_threads(pressure, [&](std::size_t number) { return drive({&connections[number], 1}); });
}

}  // namespace driftlock::bench
