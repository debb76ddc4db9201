#include "src/command/agent/watched_clients.hpp"

#include <poll.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include "hw/os/monotonic_time.hpp"
#include "hw/os/socket_address.hpp"
#include "src/command/agent/container_init.hpp"

namespace driftlock::cli {
namespace {

constexpr int kMessagesPerTurn = 1024;  // of one socket; more than its buffer holds
// A living client connects again within a second. One that does not has called exec().
constexpr std::uint32_t kRoundsUnconnectedMax = 60;
// If its process has ended too, only the rest of a `driftlock run` can still signal the death.
constexpr std::uint32_t kRoundsEndedMax = 8;

bool is_readable(int descriptor) {
  pollfd state{descriptor, POLLIN, 0};
  return poll(&state, 1, 0) == 1 && (state.revents & POLLIN) != 0;
}

}  // namespace

Witness::Send WatchedClients::WatchedClient::sender() const {
  return std::bind_front(&NoticePath::send, &path);
}

WatchedClients::WatchedClients(int listener, std::size_t clients_max, ProcessTable& processes,
                               OnDeath on_death, OnReport on_report)
    : listener_(listener),
      clients_max_(clients_max),
      processes_(processes),
      on_death_(std::move(on_death)),
      on_report_(std::move(on_report)),
      poll_(epoll_create1(EPOLL_CLOEXEC)) {
  watch(listener_, 0);
}

void WatchedClients::watch(int descriptor, Number number) {
  epoll_event wanted{EPOLLIN | EPOLLET, {.u64 = number}};
  epoll_ctl(poll_.get(), EPOLL_CTL_ADD, descriptor, &wanted);
}

Nanoseconds WatchedClients::turn() {
  std::array<epoll_event, 64> events;
  const int count = epoll_wait(poll_.get(), events.data(), events.size(), 0);
  for (int i = 0; i < count; ++i) {
    const Number number = events[i].data.u64;
    if (number == 0) accept_clients();
    read_connection(number);
    check_death(number);
  }
  const Nanoseconds now_ns = monotonic_ns();
  while (!dead_.empty() && dead_.begin()->first <= now_ns) {
    const Number number = dead_.extract(dead_.begin()).value().second;
    const auto found = clients_.find(number);
    if (found == clients_.end()) continue;
    WatchedClient& client = found->second;
    client.receive();
    const Nanoseconds next_ns = client.witness->notify(now_ns, client.sender());
    if (next_ns == kNever) {
      remove(number);
    } else {
      dead_.emplace(std::min(next_ns, client.path.leave_if_due(now_ns)), number);
    }
  }
  return dead_.empty() ? kNever : dead_.begin()->first;
}

void WatchedClients::accept_clients() {
  for (;;) {
    Descriptor connection(accept4(listener_, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (!connection.is_open()) return;
    // The notice that has gone unanswered for longest gives way.
    if (clients_.size() >= clients_max_ && !dead_.empty())
      remove(dead_.extract(std::prev(dead_.end())).value().second);
    if (clients_.size() >= clients_max_) {
      ++refused_;
      continue;
    }
    watch(connection.get(), ++last_number_);
    clients_[last_number_].connection = std::move(connection);
    read_connection(last_number_);
  }
}

void WatchedClients::read_connection(Number number) {
  const auto found = clients_.find(number);
  if (found == clients_.end() || !found->second.connection.is_open()) return;
  WatchedClient& client = found->second;
  for (int count = 0; count < kMessagesPerTurn; ++count) {
    Registration registration;
    const Reception reception = receive_registration(client.connection.get(), registration);
    if (reception == Reception::kNothing) return;
    if (reception == Reception::kClosed) {
      client.connection = {};
      if (!client.witness) remove(number);
      return;
    }
    if (registration.report) {
      take_report(client.connection, *registration.report);
    } else {
      adopt(number, std::move(registration));
    }
  }
  remove(number);  // it floods the agent
}

// A report counts for the nearest watched process: its sender, or a parent of the sender.
void WatchedClients::take_report(const Descriptor& connection, const ProgramReport& report) {
  constexpr int kGenerationsMax = 64;
  ucred sender{};
  socklen_t size = sizeof(sender);
  getsockopt(connection.get(), SOL_SOCKET, SO_PEERCRED, &sender, &size);
  pid_t process = sender.pid;
  for (int i = 0; i < kGenerationsMax && process != 0 && !pids_.contains(process); ++i)
    process = status_of(process).value_or(ProcessStatus{}).parent;
  const ProgramReport::Answer answer = process != 0 && pids_.contains(process)
                                           ? on_report_(process, report)
                                           : ProgramReport::Answer::kNotWatched;
  send(connection.get(), &answer, sizeof(answer), MSG_DONTWAIT | MSG_NOSIGNAL);
}

void WatchedClients::adopt(Number number, Registration registration) {
  forget_will(number);
  if (const auto former = by_key_.find(registration.will.key.words); former != by_key_.end())
    remove(former->second);
  if (registration.will.nodes.empty() ||
      socket_option(registration.udp, SO_PROTOCOL) != IPPROTO_UDP)
    return;
  by_key_[registration.will.key.words] = number;
  WatchedClient& client = clients_.at(number);
  client.witness.emplace(std::move(registration.will));
  client.path = NoticePath(std::move(registration.udp));
  client.process = std::move(registration.process);
  client.end = std::move(registration.end);
  const pid_t former_pid = std::exchange(client.pid, pid_of(client.process.get()));
  pids_.insert(client.pid);
  if (client.end.is_open()) {
    processes_.add_line(client.pid);
  } else if (const auto status = status_of(client.pid); status && client.pid != former_pid) {
    client.descendants.emplace(*status, processes_);
  }
  watch(client.sign_of_death(), number);
  // If a whole container is killed, nobody is left in it to make `end` readable.
  client.container = client.end.is_open() ? open_container_init(client.pid) : Descriptor();
  if (is_readable(client.process.get())) client.container = {};
  if (client.container.is_open()) watch(client.container.get(), number);
}

void WatchedClients::forget_will(Number number) {
  WatchedClient& client = clients_.at(number);
  if (!client.witness) return;
  // Closing is not enough if the client still has the same file open.
  epoll_ctl(poll_.get(), EPOLL_CTL_DEL, client.sign_of_death(), nullptr);
  by_key_.erase(client.witness->will().key.words);
  pids_.erase(pids_.find(client.pid));
  client.witness.reset();
}

void WatchedClients::remove(Number number) {
  if (!clients_.contains(number)) return;
  forget_will(number);
  clients_.erase(number);
}

// `run` makes its `end` readable only after its whole job. If the agent cannot see a process, it
// cannot see that process's children either.
bool WatchedClients::may_work_on(Number number) {
  WatchedClient& client = clients_.at(number);
  if (client.end.is_open()) return false;
  if (!client.descendants) return true;
  if (client.survivor.is_open() && !is_readable(client.survivor.get())) return true;
  client.survivor = client.descendants->find_survivor(processes_);
  if (client.survivor.is_open()) watch(client.survivor.get(), number);
  return client.survivor.is_open();
}

void WatchedClients::check_death(Number number) {
  const auto has_ended = [&] {
    const auto found = clients_.find(number);
    return found != clients_.end() && found->second.witness && !found->second.witness->has_died() &&
           (is_readable(found->second.sign_of_death()) ||
            is_readable(found->second.container.get()));
  };
  if (!has_ended()) return;
  // All that the client has ever sent has arrived by now.
  read_connection(number);
  accept_clients();
  if (!has_ended() || may_work_on(number)) return;
  WatchedClient& client = clients_.at(number);
  const Nanoseconds now_ns = monotonic_ns();
  client.witness->died(now_ns);
  client.connection = {};
  client.path.begin_leaving(client.witness->will().lock_delay_ms * kMillisecond, now_ns);
  dead_.emplace(client.witness->notify(now_ns, client.sender()), number);
  on_death_(client.witness->will(), client.pid);
}

bool WatchedClients::report_some(HostReader& host, const Witness::PathOf& path_of) {
  constexpr int kWardsPerTurn = 8;
  for (int count = 0; count < kWardsPerTurn; ++count) {
    const auto next = clients_.upper_bound(cursor_);
    if (next == clients_.end()) return false;
    cursor_ = next->first;
    WatchedClient& client = next->second;
    if (!client.witness || client.witness->has_died()) continue;
    if (!client.connection.is_open() &&
        ++client.rounds_unconnected >
            (is_readable(client.process.get()) && !client.survivor.is_open()
                 ? kRoundsEndedMax
                 : kRoundsUnconnectedMax)) {
      remove(cursor_);
      continue;
    }
    client.receive();
    const HostReader::Reading& reading = host.read(client.pid);
    if (is_readable(client.process.get())) continue;  // the pid may be another process's by now
    if (client.descendants) client.descendants->follow(processes_);
    client.witness->report(reading.host, reading.usage, path_of, monotonic_ns(), client.sender());
  }
  return true;
}

}  // namespace driftlock::cli
