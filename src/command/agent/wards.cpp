#include "src/command/agent/wards.hpp"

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

Witness::Send Wards::Ward::sender() const {
  return std::bind_front(&NoticePath::send, &path);
}

Wards::Wards(std::vector<int> listeners, std::size_t wards_max, OnDeath on_death,
             OnReport on_report)
    : listeners_(std::move(listeners)),
      wards_max_(wards_max),
      on_death_(std::move(on_death)),
      on_report_(std::move(on_report)),
      poll_(epoll_create1(EPOLL_CLOEXEC)) {
  for (const int listener : listeners_) watch(listener, 0);
}

void Wards::watch(int descriptor, Number number) {
  epoll_event wanted{EPOLLIN | EPOLLET, {.u64 = number}};
  epoll_ctl(poll_.get(), EPOLL_CTL_ADD, descriptor, &wanted);
}

Nanoseconds Wards::turn() {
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
    const auto found = wards_.find(number);
    if (found == wards_.end()) continue;
    Ward& ward = found->second;
    ward.receive();
    const Nanoseconds next_ns = ward.witness->notify(now_ns, ward.sender());
    if (next_ns == kNever) {
      remove(number);
    } else {
      dead_.emplace(std::min(next_ns, ward.path.leave_if_due(now_ns)), number);
    }
  }
  return dead_.empty() ? kNever : dead_.begin()->first;
}

void Wards::accept_clients() {
  for (const int listener : listeners_) accept_at(listener);
}

void Wards::accept_at(int listener) {
  for (;;) {
    Descriptor connection(accept4(listener, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (!connection.is_open()) return;
    // The notice that has gone unanswered for longest gives way.
    if (wards_.size() >= wards_max_ && !dead_.empty())
      remove(dead_.extract(std::prev(dead_.end())).value().second);
    if (wards_.size() >= wards_max_) {
      ++refused_;
      continue;
    }
    watch(connection.get(), ++last_number_);
    wards_[last_number_].connection = std::move(connection);
    read_connection(last_number_);
  }
}

void Wards::read_connection(Number number) {
  const auto found = wards_.find(number);
  if (found == wards_.end() || !found->second.connection.is_open()) return;
  Ward& ward = found->second;
  for (int count = 0; count < kMessagesPerTurn; ++count) {
    Registration registration;
    const Reception reception = receive_registration(ward.connection.get(), registration);
    if (reception == Reception::kNothing) return;
    if (reception == Reception::kClosed) {
      ward.connection = {};
      if (!ward.witness) remove(number);
      return;
    }
    if (registration.report) {
      take_report(ward.connection, *registration.report);
    } else {
      adopt(number, std::move(registration));
    }
  }
  remove(number);  // it floods the agent
}

// A report counts for the nearest watched process: its sender, or a parent of the sender.
void Wards::take_report(const Descriptor& connection, const ProgramReport& report) {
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

void Wards::adopt(Number number, Registration registration) {
  forget_will(number);
  if (const auto former = by_key_.find(registration.will.key.words); former != by_key_.end())
    remove(former->second);
  if (registration.will.nodes.empty() ||
      socket_option(registration.udp, SO_PROTOCOL) != IPPROTO_UDP)
    return;
  by_key_[registration.will.key.words] = number;
  Ward& ward = wards_.at(number);
  ward.witness.emplace(std::move(registration.will));
  ward.path = NoticePath(std::move(registration.udp));
  ward.process = std::move(registration.process);
  ward.end = std::move(registration.end);
  ward.pid = pid_of(ward.process.get());
  pids_.insert(ward.pid);
  watch(ward.sign_of_death(), number);
  // If a whole container is killed, nobody is left in it to make `end` readable.
  ward.container = ward.end.is_open() ? open_container_init(ward.pid) : Descriptor();
  if (is_readable(ward.process.get())) ward.container = {};
  if (ward.container.is_open()) watch(ward.container.get(), number);
}

void Wards::forget_will(Number number) {
  Ward& ward = wards_.at(number);
  if (!ward.witness) return;
  // Closing is not enough if the client still has the same file open.
  epoll_ctl(poll_.get(), EPOLL_CTL_DEL, ward.sign_of_death(), nullptr);
  by_key_.erase(ward.witness->will().key.words);
  pids_.erase(pids_.find(ward.pid));
  ward.witness.reset();
}

void Wards::remove(Number number) {
  if (!wards_.contains(number)) return;
  forget_will(number);
  wards_.erase(number);
}

void Wards::check_death(Number number) {
  const auto has_ended = [&] {
    const auto found = wards_.find(number);
    return found != wards_.end() && found->second.witness && !found->second.witness->has_died() &&
           (is_readable(found->second.sign_of_death()) ||
            is_readable(found->second.container.get()));
  };
  if (!has_ended()) return;
  // All that the client has ever sent has arrived by now.
  read_connection(number);
  accept_clients();
  if (!has_ended()) return;
  Ward& ward = wards_.at(number);
  const Nanoseconds now_ns = monotonic_ns();
  ward.witness->died(now_ns);
  ward.connection = {};
  ward.path.begin_leaving(ward.witness->will().lock_delay_ms * kMillisecond, now_ns);
  dead_.emplace(ward.witness->notify(now_ns, ward.sender()), number);
  on_death_(ward.witness->will(), ward.pid);
}

bool Wards::report_some(HostReader& host) {
  constexpr int kWardsPerTurn = 8;
  for (int count = 0; count < kWardsPerTurn; ++count) {
    const auto next = wards_.upper_bound(cursor_);
    if (next == wards_.end()) return false;
    cursor_ = next->first;
    Ward& ward = next->second;
    if (!ward.witness || ward.witness->has_died()) continue;
    if (!ward.connection.is_open() &&
        ++ward.rounds_unconnected >
            (is_readable(ward.process.get()) ? kRoundsEndedMax : kRoundsUnconnectedMax)) {
      remove(cursor_);
      continue;
    }
    ward.receive();
    const HostReader::Reading& reading = host.read(ward.pid);
    if (is_readable(ward.process.get())) continue;  // the pid may be another process's by now
    ward.witness->report(reading.host, reading.usage, std::bind_front(&HostReader::path_of, &host),
                         monotonic_ns(), ward.sender());
  }
  return true;
}

}  // namespace driftlock::cli
