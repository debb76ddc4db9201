// `driftlock top`: the node at work, looked at through its admin socket again and again. On a
// terminal each look takes the place of the one before; elsewhere it is plain text.
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <map>
#include <vector>

#include <sstream>
#include "src/answers/clients.hpp"
#include "src/base/printable.hpp"
#include "src/command/admin/admin_socket.hpp"
#include "src/command/admin/phrases.hpp"
#include "src/command/commands.hpp"
#include "src/command/run/hold.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

struct TopSettings : SearchSettings {
  bool once = false;
  Nanoseconds interval_ns = kSecond;
};

using SteadyTime = std::chrono::steady_clock::time_point;

constexpr std::int64_t kLocksLookedAt = 1000;
constexpr std::size_t kLocksShownPlain = 20;
constexpr std::size_t kKeyWidth = 32;
constexpr std::int64_t kClientsLookedAt = 10'000;
constexpr std::size_t kClientsShown = 5;

struct Look {
  admin::NodeStatus status;
  admin::Holders held;                                   // hottest first
  std::map<std::uint64_t, admin::ListedClient> clients;  // by id; none where they are not profiled
  SteadyTime at;
};

struct BusyClient : admin::ListedClient {
  std::uint64_t per_second = 0;

  void fields(auto& f) {
    admin::ListedClient::fields(f);
    f("per_second", per_second);
  }
};

// The change between two looks.
struct Sample : admin::Holders {
  admin::NodeStatus status{};
  admin::Totals per_second{};
  std::vector<BusyClient> clients{};

  void fields(auto& f) {
    admin::Holders::fields(f);
    f("status", status);
    f("per_second", per_second);
    f("clients", clients);
  }
};

// The figures of each node that has answered, by its id.
std::map<std::uint16_t, const admin::Figures*> statuses(const admin::NodeStatus& status) {
  if (status.nodes.empty()) return {{0, &status}};
  std::map<std::uint16_t, const admin::Figures*> nodes;
  for (const admin::MemberStatus& node : status.nodes) {
    if (node.unknown.empty()) nodes[node.node] = &node;
  }
  return nodes;
}

std::uint64_t sum_of(const admin::NodeStatus& status, std::uint64_t admin::Figures::*figure) {
  std::uint64_t sum = 0;
  for (const auto& [id, node] : statuses(status)) sum += node->*figure;
  return sum;
}

std::int64_t longest_wait_ms(const admin::ShownLock& lock) {
  if (!lock.queue || lock.queue->empty()) return 0;
  return std::ranges::max_element(*lock.queue, {}, &admin::Waiter::waited_ms)->waited_ms;
}

std::int64_t held_ms(const admin::ShownLock& lock) {
  if (lock.holders.empty()) return 0;
  return std::ranges::max_element(lock.holders, {}, &admin::Holder::since_ms)->since_ms;
}

// Those that somebody waits for, by how many do; then what is held, longest first.
Result<admin::Holders> hottest(const TopSettings& settings) {
  admin::Holders held;
  for (const bool waiting : {true, false}) {
    admin::HoldersQuestion question{search_of(settings)};
    question.limit = kLocksLookedAt;
    question.waiting = question.hottest = waiting;
    Result<admin::Holders> answer = ask_admin(settings, question);
    if (!answer.ok()) return answer;
    if (!answer->incomplete.empty()) held.incomplete = answer->incomplete;
    held.truncated = held.truncated || answer->truncated;
    for (admin::ShownLock& lock : answer->locks) {
      if (waiting || lock.waiters == 0) held.locks.push_back(std::move(lock));
    }
  }
  std::ranges::stable_sort(held.locks, std::greater(), [](const admin::ShownLock& lock) {
    return std::tuple(lock.waiters, longest_wait_ms(lock), held_ms(lock));
  });
  return held;
}

Result<Look> look(const TopSettings& settings) {
  const auto status = ask_admin(settings, admin::StatusQuestion{search_of(settings)});
  if (!status.ok()) return status.error();
  const SteadyTime at = std::chrono::steady_clock::now();
  const Result<admin::Holders> locks = hottest(settings);
  if (!locks.ok()) return locks.error();
  Look found{status.value(), locks.value(), {}, at};
  admin::ClientsQuestion question{search_of(settings)};
  question.limit = kClientsLookedAt;
  if (const Result<admin::Clients> clients = ask_admin(settings, question); clients.ok()) {
    for (const admin::ListedClient& client : clients->clients)
      found.clients[client.client_id] = client;
  }
  return found;
}

// A count that has fallen is that of a restarted node.
std::uint64_t rise(std::uint64_t before, std::uint64_t now) {
  return now - std::min(before, now);
}

std::uint64_t per_second(std::uint64_t count, const Look& before, const Look& now) {
  const double seconds = std::chrono::duration<double>(now.at - before.at).count();
  return std::llround(static_cast<double>(count) / std::max(seconds, 1e-3));
}

admin::Totals rates(const Look& before, const Look& now) {
  using admin::Totals;
  const auto earlier = statuses(before.status);
  Totals found;
  for (const auto total :
       {&Totals::grants, &Totals::releases, &Totals::refusals, &Totals::rejected}) {
    std::uint64_t count = 0;
    for (const auto& [id, node] : statuses(now.status)) {
      if (earlier.contains(id)) count += rise(earlier.at(id)->totals.*total, node->totals.*total);
    }
    found.*total = per_second(count, before, now);
  }
  return found;
}

std::string name_cell(const std::string& name) {
  return name.size() <= kKeyWidth ? name : name.substr(0, kKeyWidth - 1) + "+";
}

std::string describe_clients(const admin::NodeStatus& status) {
  if (!status.clients) return "clients   not judged: predict.mode is off";
  admin::JudgedClients all;
  for (const auto& [id, node] : statuses(status)) {
    if (!node->clients) continue;
    all.profiles += node->clients->profiles;
    all.suspects += node->clients->suspects;
    all.warming += node->clients->warming;
  }
  std::string line =
      formatted("clients   {} healthy  {} suspect  {} too new to judge",
                rise(all.suspects + all.warming, all.profiles), all.suspects, all.warming);
  for (const auto& [cause, count] : status.clients->causes)
    line += formatted("  {} {}", cause, count);
  if (status.clients->self_suspect) line += "  (the node suspects itself)";
  return line;
}

// Suspects first, then who asks most.
std::vector<BusyClient> busiest_clients(const Look& before, const Look& now) {
  std::vector<BusyClient> clients;
  for (const auto& [id, client] : now.clients) {
    const auto earlier = before.clients.find(id);
    const admin::ListedClient& known = earlier == before.clients.end() ? client : earlier->second;
    clients.push_back({client, per_second(rise(known.operations, client.operations), before, now)});
  }
  std::ranges::stable_sort(clients, std::greater(), [](const BusyClient& client) {
    return std::pair(client.suspect, client.per_second);
  });
  clients.resize(std::min(clients.size(), kClientsShown));
  return clients;
}

void describe_busiest(const std::vector<BusyClient>& clients, std::vector<std::string>& lines) {
  if (clients.empty()) return;
  lines.emplace_back(formatted("{:<20}  {:>8}  {:>8}  {:>8}  {:>10}  {:>5}  {}", "CLIENT",
                               "SESSIONS", "HOLDS", "A SECOND", "SILENT FOR", "SCORE", "CAUSE"));
  for (const BusyClient& client : clients) {
    lines.push_back(formatted("{:<20}  {:>8}  {:>8}  {:>8}  {:>10}  {:5.2f}  {}",
                              printable(client.name), client.sessions, client.holding,
                              client.per_second,
                              format_duration(client.silent_ms.value_or(0) * kMillisecond),
                              client.score, client.cause.empty() ? "-" : client.cause));
  }
  lines.emplace_back("");
}

std::string clock_line(const admin::Clock& clock) {
  const std::string line = "clock     " + clock.state;
  if (!clock.half_width_ns) return line + "  no bound: nothing is granted";
  return line + "  +-" + format_duration(*clock.half_width_ns) + "  sigma " +
         format_duration(clock.sigma_ns.value_or(0)) + "  source " + clock.source;
}

std::string describe_lock(const admin::ShownLock& lock) {
  std::string holders;
  for (const admin::Holder& holder : lock.holders) {
    if (holders.size() > 40) {
      holders += " ...";
      break;
    }
    holders += (holders.empty() ? "" : ", ") + printable(holder.name);
    if (!holder.who.empty()) holders += " (" + printable(holder.who) + ")";
    if (holder.kept_for == admin::KeptFor::kSuspendedHolder) holders += " suspended";
  }
  return formatted("{:<{}}  {:<9}  {:>7}  {:>10}  {:>10}  {}", name_cell(lock_label(lock)),
                   kKeyWidth, lock.mode, lock.waiters,
                   format_duration(longest_wait_ms(lock) * kMillisecond),
                   format_duration(held_ms(lock) * kMillisecond), holders);
}

std::vector<std::string> describe(const Sample& sample, std::size_t locks_max) {
  using admin::Figures;
  const admin::NodeStatus& status = sample.status;
  const admin::Totals& rate = sample.per_second;
  std::vector<std::string> lines{
      formatted("{}  version {}  epoch {}  up {}", status.node, status.version, status.epoch,
                format_duration(status.uptime_s * kSecond)),
      clock_line(status.clock),
      formatted("a second  grants {}  releases {}  refusals {}  rejected datagrams {}", rate.grants,
                rate.releases, rate.refusals, rate.rejected),
      formatted("now       sessions {}  locks {}  waiters {}", sum_of(status, &Figures::sessions),
                sum_of(status, &Figures::locks), sum_of(status, &Figures::waiters)),
      describe_clients(status)};
  std::istringstream health(describe_problems(status.problems, status.ready) +
                            describe_members(status));
  for (std::string line; std::getline(health, line);) lines.push_back(line);
  lines.emplace_back("");
  describe_busiest(sample.clients, lines);
  lines.emplace_back(formatted("{:<{}}  {:<9}  {:>7}  {:>10}  {:>10}  {}", "LOCK", kKeyWidth,
                               "MODE", "WAITING", "LONGEST", "HELD FOR", "BY"));
  for (const admin::ShownLock& lock : sample.locks) {
    if (locks_max-- == 0) break;
    lines.push_back(describe_lock(lock));
  }
  if (sample.locks.empty() || !sample.incomplete.empty())
    lines.push_back(with_unknown(sample, "", "nothing is locked"));
  return lines;
}

// The terminal while `top` has it: its other screen, which leaves what was there before as it was.
class Screen {
 public:
  explicit Screen(bool wanted) : used_(wanted) {
    if (used_) std::fputs("\033[?1049h\033[?25l", stdout);
  }
  ~Screen() {
    if (used_) std::fputs("\033[?25h\033[?1049l", stdout);
    std::fflush(stdout);
  }
  Screen(const Screen&) = delete;
  Screen& operator=(const Screen&) = delete;

  [[nodiscard]] bool used() const { return used_; }
  void show(const std::vector<std::string>& lines) const {
    const winsize size = measure();
    std::string out = "\033[H";
    for (std::size_t i = 0; i < lines.size() && i < size.ws_row; ++i) {
      out += (i == 0 ? "" : "\r\n") + lines[i].substr(0, size.ws_col) + "\033[K";
    }
    out += "\033[J";
    std::fputs(out.c_str(), stdout);
    std::fflush(stdout);
  }

 private:
  static winsize measure() {
    winsize size{};
    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_row == 0 || size.ws_col == 0) {
      size.ws_row = 24;
      size.ws_col = 80;
    }
    return size;
  }

  const bool used_;
};

void show(const Screen& screen, const Report& report, const Look& before, const Look& now) {
  const Sample sample{now.held, now.status, rates(before, now), busiest_clients(before, now)};
  if (screen.used()) return screen.show(describe(sample, kLocksLookedAt));
  std::string plain;
  for (const std::string& line : describe(sample, kLocksShownPlain)) plain += line + "\n";
  report.answer(sample, plain);
}

}  // namespace

// What happens in a second is told by two looks, so the first is not shown.
int top_command(const TopSettings& settings, const Report& report) {
  Signals signals;
  Result<Look> before = look(settings);
  if (!before.ok()) return report.fail(kExitUnreachable, "no_answer", before.error().message);
  const Screen screen(isatty(STDOUT_FILENO) == 1 && !settings.once && !report.json());
  while (true) {
    const auto signal = signals.wait(settings.interval_ns);
    if (signal && ends_program(signal->number)) return kExitOk;
    Result<Look> now = look(settings);
    if (now.ok()) {
      show(screen, report, before.value(), now.value());
      before = std::move(now);
    } else if (settings.once || !screen.used()) {
      return report.fail(kExitUnreachable, "no_answer", now.error().message);
    } else {
      screen.show({"no answer: " + now.error().message});  // it may be restarting
    }
    if (settings.once) return kExitOk;
  }
}

void add_top_command(CommandSyntax& parent) {
  CommandSyntax& line =
      parent.command("top", "the node at work: its hottest locks, clients, clock, traffic");
  auto& own = line.runs_with(top_command);
  line.flag("--once", own.once, "one sample, as plain text");
  line.duration("--interval", own.interval_ns, "from one sample to the next [1s]");
  add_search_options(line, own);
}

}  // namespace driftlock::cli
