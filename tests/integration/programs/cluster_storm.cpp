// cluster_storm: many sessions hold many locks in a cluster while one of its nodes, or what it
// stands on, fails; says what became of every lock. One thread; a session's datagrams go to
// whichever node owns what it locks. Talks to the test by lines:
//
//   cluster_storm SERVERS KEY_FILE SESSIONS LOCKS_EACH TERM_MS [WORKERS]
//   > holding N
//   < stir IP:PORT           every session takes one of its locks there again: it is busy for a
//   while < strike IP:PORT NS      that owner has failed, at CLOCK_MONOTONIC NS > fresh MS a lock
//   of its slots, which nobody held, was granted so long after > reclaimed MS of N      the last of
//   N sessions had all its locks back < check > checked N lost L double D moving M < rest > worked
//   N failed F retried R most T slowest MS
// From the beginning, and from one `rest` to the next, every worker takes a lock of its own and
// releases it, and takes the next: N times in all, of which R had to be tried again, T times at
// most.
#include <netinet/in.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

#include "hw/client/connect.hpp"
#include "hw/client/key_file.hpp"
#include "hw/client/udp_transport.hpp"
#include "src/client/routing/cluster_core.hpp"
#include "tests/integration/programs/storm_io.hpp"

namespace driftlock {
namespace {

using client::ClusterCore;
using client::Completion;
using client::Operation;

constexpr std::size_t kFreshKeys = 8;
constexpr std::size_t kWarmKeys = 8;
constexpr std::size_t kComing = 16;    // sessions that fill up at once
constexpr std::size_t kUnderWay = 24;  // acquires that one session has under way while it fills up
constexpr int kAskedAgainMax = 5;

struct Held {
  client::LockName name;
  std::uint64_t token = 0;
  std::shared_ptr<client::LockView> view;
};

struct Session {
  std::unique_ptr<ClusterCore> core;
  int descriptor = -1;
  std::vector<Held> held;
  bool opened = false;
  std::size_t asked = 0;
  std::size_t queries = 0;
  int asked_again = 0;  // the query under way
  Nanoseconds reclaimed_ns = kLongAgo;
  Nanoseconds wake_ns = 0;
};

class Storm {
 public:
  Storm(const std::string& servers, const ClientKey& key, std::string key_file,
        std::size_t sessions, std::size_t locks, Nanoseconds term_ns, std::size_t workers)
      : key_(key), key_file_(std::move(key_file)), locks_each_(locks), term_ns_(term_ns) {
    servers_ = endpoints_of(servers);
    epoll_ = epoll_create1(0);
    holders_ = sessions;  // then the stranger, then the workers
    for (std::size_t i = 0; i < sessions + 1 + workers; ++i) add();
  }

  int run() {
    while (true) {
      turn();
      if (!holding_ && all_held()) {
        holding_ = true;
        say("holding " + std::to_string(locks_each_ * holders_));
        for (std::size_t i = holders_ + 1; i < sessions_.size(); ++i) {
          work_on(i);
        }
      }
      listen();
      report();
    }
  }

 private:
  void add() {
    client::SessionOptions options;
    use_key(key_, key_file_, options);
    options.term_ns = term_ns_;
    options.slots = 16;
    Session session;
    session.core = std::make_unique<ClusterCore>(options, random_seed(), servers_);
    session.descriptor =
        socket(SocketAddress(servers_.front()).family(), SOCK_DGRAM | SOCK_NONBLOCK, 0);
    if (session.descriptor < 0) fail("no socket");
    epoll_event event{};
    event.events = EPOLLIN;
    event.data.u64 = sessions_.size();
    epoll_ctl(epoll_, EPOLL_CTL_ADD, session.descriptor, &event);
    if (sessions_.size() >= holders_) session.core->open(clock_.read());
    sessions_.push_back(std::move(session));
  }

  [[nodiscard]] bool all_held() const {
    const auto end = sessions_.begin() + static_cast<std::ptrdiff_t>(holders_);
    return std::all_of(sessions_.begin(), end,
                       [&](const Session& each) { return each.held.size() == locks_each_; }) &&
           (sessions_.front().core->primary().map_version_seen() == 0 ||  // a node that is alone
            std::all_of(sessions_.begin(), end + 1,
                        [](const Session& each) { return has_map(*each.core); }));
  }

  // All of it: a redirect tells the owner of one slot, and a version as well. Who is struck before
  // its clients know what it owns would be asked for nothing.
  static bool has_map(const client::ClusterCore& core) {
    for (int i = 0; i < 32; ++i) {
      if (core.owner_of({0, "any/" + std::to_string(i)}).udp_port == 0) return false;
    }
    return true;
  }

  static client::LockName name_of(std::size_t session, std::size_t lock) {
    return {0, "s" + std::to_string(session) + "/" + std::to_string(lock)};
  }

  // The sessions come some at a time: all at once would be a storm before the storm.
  void come() {
    std::size_t coming = 0;
    while (here_ < holders_ && sessions_[here_].held.size() == locks_each_) ++here_;
    for (std::size_t i = here_; i < holders_ && coming < kComing; ++i) {
      Session& session = sessions_[i];
      if (session.held.size() == locks_each_) continue;
      ++coming;
      if (session.opened) continue;
      session.opened = true;
      session.core->open(clock_.read());
      session.wake_ns = 0;
    }
  }

  void fill(std::size_t index) {
    Session& session = sessions_[index];
    if (!session.core->is_open()) return;
    if (index > holders_) return;
    if (index == holders_) return warm_up(session);
    while (session.asked < locks_each_ && session.asked - session.held.size() < kUnderWay) {
      Operation operation;
      operation.op = wire::Op::kAcquire;
      operation.name = name_of(index, session.asked++);
      operation.wait_ns = 60 * kSecond;
      operation.patience_ns = 60 * kSecond;
      session.core->submit(operation, clock_.read());
    }
  }

  // The stranger asks for some locks, so that it knows the map and the nodes.
  void warm_up(Session& stranger) {
    while (stranger.asked < kWarmKeys) {
      Operation operation;
      operation.op = wire::Op::kAcquire;
      operation.name = {0, "warm/" + std::to_string(stranger.asked++)};
      operation.wait_ns = 60 * kSecond;
      stranger.core->submit(operation, clock_.read());
    }
  }

  void turn() {
    std::array<epoll_event, 4096> ready;  // what has come is taken before anything is asked again
    const client::LocalTime before = clock_.read();
    Nanoseconds wake_ns = before.local_ns + 10 * kMillisecond;
    for (const Session& each : sessions_) wake_ns = std::min(wake_ns, each.wake_ns);
    const auto wait_ms = static_cast<int>(
        std::clamp<Nanoseconds>((wake_ns - before.local_ns) / kMillisecond, 0, 10));
    if (!holding_) come();
    const int count = epoll_wait(epoll_, ready.data(), ready.size(), wait_ms);
    for (int i = 0; i < count; ++i) receive(sessions_[ready[static_cast<std::size_t>(i)].data.u64]);
    const Nanoseconds now_ns = clock_.local_ns();
    for (std::size_t i = 0; i < sessions_.size(); ++i) {
      if (sessions_[i].wake_ns <= now_ns) drive(i);
    }
  }

  void receive(Session& session) {
    std::array<std::uint8_t, wire::kDatagramBytesMax + 64> buffer;
    SocketAddress from;
    socklen_t size = sizeof(from);
    while (true) {
      const ssize_t bytes =
          recvfrom(session.descriptor, buffer.data(), buffer.size(), 0, from.data(), &size);
      if (bytes <= 0) break;
      session.core->receive(from.endpoint(), {buffer.data(), static_cast<std::size_t>(bytes)},
                            clock_.read());
    }
    session.wake_ns = 0;
  }

  void drive(std::size_t index) {
    Session& session = sessions_[index];
    fill(index);
    std::array<std::uint8_t, wire::kDatagramBytesMax> out;
    Endpoint to;
    while (const std::size_t bytes = session.core->next_datagram(clock_.read(), out, to)) {
      const SocketAddress address(to);
      static_cast<void>(
          sendto(session.descriptor, out.data(), bytes, 0, address.data(), address.size()));
    }
    Completion completion;
    bool settled = false;
    for (; session.core->next_completion(completion); settled = true) settle(index, completion);
    client::Event event;
    while (session.core->next_event(event)) {
      if (event.kind == client::EventKind::kReclaimed) session.reclaimed_ns = monotonic_ns();
      if (event.kind == client::EventKind::kRevoked) ++revoked_;
      if (event.kind == client::EventKind::kLost) {
        say("session " + std::to_string(index) + " lost, locks " + std::to_string(event.locks) +
            ", ms " + std::to_string((monotonic_ns() - struck_ns_) / kMillisecond));
        if (!holding_ && event.locks != 0) fail("a session is lost before anything has failed");
      }
    }
    fill(index);
    session.wake_ns = settled ? 0 : session.core->wake_at();  // it may have asked for more
  }

  void settle(std::size_t index, const Completion& completion) {
    Session& session = sessions_[index];
    const bool granted = completion.verdict == client::Verdict::kAnswered &&
                         completion.reply.status == wire::Status::kOk;
    if (completion.op == wire::Op::kQuery) {
      count(session, completion);
    } else if (index > holders_) {
      worked(index, completion, granted);
    } else if (index == holders_) {
      const bool warm = completion.id <= kWarmKeys;
      if (granted && !warm && fresh_ns_ == kLongAgo) fresh_ns_ = monotonic_ns();
    } else if (completion.op == wire::Op::kAcquire && !holding_) {
      if (!granted) {
        fail("not granted: " + std::string(wire::to_string(completion.reply.status)) + " verdict " +
             std::to_string(static_cast<int>(completion.verdict)));
      }
      // Which of those under way this is, the token does not say; the number does.
      session.held.push_back(
          {name_of(index, completion.id - 1), completion.reply.token, completion.lock});
    }
  }

  // Its next lock.
  void work_on(std::size_t index) {
    Operation operation;
    operation.op = wire::Op::kAcquire;
    operation.name = work_of(index);
    operation.wait_ns = 10 * kSecond;
    sessions_[index].core->submit(operation, clock_.read());
    sessions_[index].wake_ns = 0;
  }
  [[nodiscard]] client::LockName work_of(std::size_t index) const {
    return {0, "w" + std::to_string(index) + "/" + std::to_string(sessions_[index].asked % 512)};
  }

  void worked(std::size_t index, const Completion& completion, bool done) {
    Session& session = sessions_[index];
    ++work_.done;
    if (!done) ++work_.failed;
    if (completion.tries > 1) ++work_.retried;
    work_.most = std::max(work_.most, completion.tries);
    work_.slowest_ns = std::max(work_.slowest_ns, completion.took_ns);
    if (!done || completion.op == wire::Op::kRelease) {
      ++session.asked;
      return work_on(index);
    }
    Operation operation;
    operation.op = wire::Op::kRelease;
    operation.name = work_of(index);
    operation.token = completion.reply.token;
    session.core->submit(operation, clock_.read());
  }

  void count(Session& session, const Completion& completion) {
    const Held& held = session.held[session.held.size() - session.queries];
    const bool lost = held.view->state(clock_.local_ns()) == client::HolderState::kLost;
    const bool answered = completion.verdict == client::Verdict::kAnswered &&
                          completion.reply.status == wire::Status::kOk;
    // Nobody may serve the slot just now, or everybody be slow: that says nothing of the lock.
    if (!answered && !lost && session.asked_again++ < kAskedAgainMax) return ask_next(session);
    // A query can overtake the reclaim of its lock.
    if (answered && !lost && completion.reply.holders == 0 &&
        (session.core->locks_moving() != 0 || session.asked_again++ == 0))
      return ask_next(session);
    session.asked_again = 0;
    --session.queries;
    ++checked_;
    if (lost || !answered || completion.reply.holders == 0) {
      ++lost_;
      const Endpoint owner = session.core->owner_of(held.name);
      say("lost " + std::to_string(held.token) + ", slot " +
          std::to_string(
              slot_of({held.name.namespace_id, {held.name.bytes.data(), held.name.length}})) +
          " owner " + address_text(owner) + (lost ? " given up" : "") +
          (answered ? "" : " unanswered") + " holders " + std::to_string(completion.reply.holders));
    }
    if (lost) ++given_up_;
    if (!answered) ++unanswered_;
    if (answered && (completion.reply.holders > 1 ||
                     (completion.reply.holders == 1 && completion.reply.token != held.token))) {
      ++doubles_;
    }
    ask_next(session);
  }

  void ask_next(Session& session) {
    if (session.queries == 0) return;
    Operation operation;
    operation.op = wire::Op::kQuery;
    operation.name = session.held[session.held.size() - session.queries].name;
    operation.patience_ns = 10 * kSecond;
    session.core->submit(operation, clock_.read());
    session.wake_ns = 0;
  }

  void listen() {
    pollfd waiting{STDIN_FILENO, POLLIN, 0};
    if (poll(&waiting, 1, 0) <= 0) return;
    std::array<char, 256> buffer;
    const ssize_t bytes = read(STDIN_FILENO, buffer.data(), buffer.size());
    if (bytes <= 0) std::_Exit(0);
    input_.append(buffer.data(), static_cast<std::size_t>(bytes));
    std::size_t end = 0;
    while ((end = input_.find('\n')) != std::string::npos) {
      obey(input_.substr(0, end));
      input_.erase(0, end + 1);
    }
  }

  void obey(const std::string& line) {
    std::array<char, 64> server{};
    long long at_ns = 0;
    if (std::sscanf(line.c_str(), "strike %63s %lld", server.data(), &at_ns) == 2) {
      strike(endpoints_of(server.data()).front(), at_ns);
    } else if (line.starts_with("stir ")) {
      stir(endpoints_of(line.substr(line.find(' ') + 1)).front());
    } else if (line == "check") {
      checked_ = lost_ = doubles_ = given_up_ = unanswered_ = 0;
      checking_ = true;
      for (std::size_t i = 0; i < holders_; ++i) {
        sessions_[i].queries = sessions_[i].held.size();
        ask_next(sessions_[i]);
      }
    } else if (line == "rest") {
      say("worked " + std::to_string(work_.done) + " failed " + std::to_string(work_.failed) +
          " retried " + std::to_string(work_.retried) + " most " + std::to_string(work_.most) +
          " slowest " + std::to_string(work_.slowest_ns / kMillisecond));
      work_ = {};
    }
  }

  void stir(const Endpoint& owner) {
    for (Session& session : std::span(sessions_).first(holders_)) {
      const auto there = std::ranges::find(
          session.held, owner, [&](const Held& held) { return session.core->owner_of(held.name); });
      if (there == session.held.end()) continue;
      Operation operation;
      operation.op = wire::Op::kAcquire;
      operation.name = there->name;
      session.core->submit(operation, clock_.read());
      session.wake_ns = 0;
    }
  }

  // Fresh locks in the slots of the owner that is struck.
  void strike(const Endpoint& victim, Nanoseconds at_ns) {
    const auto is_struck = [&victim](const ClusterCore& core, const client::LockName& name) {
      return core.primary().map_version_seen() == 0 || core.owner_of(name) == victim;
    };
    struck_ns_ = at_ns;
    fresh_ns_ = kLongAgo;
    said_fresh_ = said_reclaimed_ = false;
    concerned_ = 0;
    for (std::size_t i = 0; i < holders_; ++i) {
      Session& session = sessions_[i];
      session.reclaimed_ns = kLongAgo;
      const bool concerned = std::any_of(session.held.begin(), session.held.end(), [&](auto& held) {
        return is_struck(*session.core, held.name);
      });
      if (concerned) ++concerned_;
    }
    Session& stranger = sessions_[holders_];
    ++round_;
    for (std::size_t i = 0, found = 0; found < kFreshKeys && i < 100000; ++i) {
      const client::LockName name(0, "fresh" + std::to_string(round_) + "/" + std::to_string(i));
      if (!is_struck(*stranger.core, name)) continue;
      Operation operation;
      operation.op = wire::Op::kAcquire;
      operation.name = name;
      operation.wait_ns = 120 * kSecond;
      operation.patience_ns = 120 * kSecond;
      stranger.core->submit(operation, clock_.read());
      ++found;
    }
    stranger.wake_ns = 0;
  }

  void report() {
    if (fresh_ns_ != kLongAgo && !said_fresh_) {
      said_fresh_ = true;
      say("fresh " + std::to_string((fresh_ns_ - struck_ns_) / kMillisecond));
    }
    if (struck_ns_ != 0 && !said_reclaimed_) {
      Nanoseconds last_ns = kLongAgo;
      std::size_t done = 0;
      for (std::size_t i = 0; i < holders_; ++i) {
        if (sessions_[i].reclaimed_ns == kLongAgo) continue;
        ++done;
        last_ns = std::max(last_ns, sessions_[i].reclaimed_ns);
      }
      if (done >= concerned_ && concerned_ > 0) {
        said_reclaimed_ = true;
        say("reclaimed " + std::to_string((last_ns - struck_ns_) / kMillisecond) + " of " +
            std::to_string(concerned_));
      }
    }
    if (checking_ && checked_ == locks_each_ * holders_) {
      checking_ = false;
      std::size_t moving = 0;
      for (const Session& each : sessions_) moving += each.core->locks_moving();
      say("checked " + std::to_string(checked_) + " lost " + std::to_string(lost_) + " double " +
          std::to_string(doubles_) + " revoked " + std::to_string(revoked_) + " moving " +
          std::to_string(moving) + " given up " + std::to_string(given_up_) + " unanswered " +
          std::to_string(unanswered_));
    }
  }

  const ClientKey key_;
  std::string key_file_;
  const std::size_t locks_each_;
  const Nanoseconds term_ns_;
  std::vector<Endpoint> servers_;
  int epoll_ = -1;
  SystemClock clock_;
  std::vector<Session> sessions_;
  std::string input_;
  bool holding_ = false;
  int round_ = 0;
  Nanoseconds struck_ns_ = 0;
  Nanoseconds fresh_ns_ = kLongAgo;
  bool said_fresh_ = false;
  bool said_reclaimed_ = false;
  std::size_t concerned_ = 0;
  struct Work {
    std::size_t done = 0;
    std::size_t failed = 0;
    std::size_t retried = 0;
    std::uint32_t most = 0;
    Nanoseconds slowest_ns = 0;
  };
  Work work_;
  std::size_t holders_ = 0;
  std::size_t here_ = 0;  // sessions from the first on that have all their locks
  bool checking_ = false;
  std::size_t checked_ = 0;
  std::size_t lost_ = 0;
  std::size_t doubles_ = 0;
  std::size_t revoked_ = 0;
  std::size_t given_up_ = 0;
  std::size_t unanswered_ = 0;
};

}  // namespace
}  // namespace driftlock

int main(int argc, char** argv) {
  if (argc != 6 && argc != 7) {
    std::fprintf(stderr,
                 "usage: cluster_storm SERVERS KEY_FILE SESSIONS LOCKS_EACH TERM_MS [WORKERS]\n");
    return 2;
  }
  rlimit files{65536, 65536};
  setrlimit(RLIMIT_NOFILE, &files);
  const auto keys = driftlock::load_key_file(argv[2]);
  if (!keys.ok()) driftlock::fail(keys.error().message);
  driftlock::Storm storm(
      argv[1], keys.value().front(), argv[2], static_cast<std::size_t>(std::atoi(argv[3])),
      static_cast<std::size_t>(std::atoi(argv[4])), std::atoi(argv[5]) * driftlock::kMillisecond,
      argc == 7 ? static_cast<std::size_t>(std::atoi(argv[6])) : 0);
  return storm.run();
}
