// `driftlock top`: the node at work, looked at through its admin socket again and again. On a
// terminal each look takes the place of the one before; elsewhere it is plain text.
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <vector>

#include <sstream>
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

using nlohmann::json;
using SteadyTime = std::chrono::steady_clock::time_point;

constexpr std::int64_t kLocksLookedAt = 1000;
constexpr std::size_t kLocksShownPlain = 20;
constexpr std::size_t kKeyWidth = 32;
constexpr std::int64_t kClientsLookedAt = 10'000;
constexpr std::size_t kClientsShown = 5;

struct Look {
  json status;
  json held;                            // `locks`, hottest first, and `incomplete`
  std::map<std::string, json> clients;  // by id; none where they are not profiled
  SteadyTime at;
};

// The status of each node that has answered, by its id.
std::map<std::string, json> statuses(const json& status) {
  if (!status.contains("nodes")) return {{"", status}};
  std::map<std::string, json> nodes;
  for (const json& node : status["nodes"]) {
    if (!node.contains("unknown")) nodes[text(node, "node")] = node;
  }
  return nodes;
}

std::int64_t sum_of(const json& status, const char* name, const char* group = nullptr) {
  std::int64_t sum = 0;
  for (const auto& [id, node] : statuses(status))
    sum += number(group != nullptr ? member(node, group) : node, name);
  return sum;
}

std::int64_t longest_wait_ms(const json& lock) {
  std::int64_t longest = 0;
  for (const json& wait : member(lock, "queue")) {
    longest = std::max(longest, number(wait, "waited_ms"));
  }
  return longest;
}

std::int64_t held_ms(const json& lock) {
  std::int64_t longest = 0;
  for (const json& holder : member(lock, "holders")) {
    longest = std::max(longest, number(holder, "since_ms"));
  }
  return longest;
}

// Those that somebody waits for, by how many do; then what is held, longest first.
Result<json> hottest(const TopSettings& settings) {
  json held;
  json& locks = held["locks"] = json::array();
  for (const bool waiting : {true, false}) {
    json question = question_for("holders", settings);
    question.update({{"limit", kLocksLookedAt}, {"waiting", waiting}, {"hottest", waiting}});
    const AdminAnswer answer = ask_admin(settings, question);
    if (!answer.ok()) return answer.error();
    if (answer.value().contains("incomplete")) held["incomplete"] = answer.value()["incomplete"];
    for (const json& lock : member(answer.value(), "locks")) {
      if (waiting || number(lock, "waiters") == 0) locks.push_back(lock);
    }
  }
  std::stable_sort(locks.begin(), locks.end(), [](const json& a, const json& b) {
    const auto heat = [](const json& lock) {
      return std::array{number(lock, "waiters"), longest_wait_ms(lock), held_ms(lock)};
    };
    return heat(a) > heat(b);
  });
  return held;
}

Result<Look> look(const TopSettings& settings) {
  const AdminAnswer status = ask_admin(settings, question_for("status", settings));
  if (!status.ok()) return status.error();
  const SteadyTime at = std::chrono::steady_clock::now();
  const Result<json> locks = hottest(settings);
  if (!locks.ok()) return locks.error();
  Look found{status.value(), locks.value(), {}, at};
  json question = question_for("clients", settings);
  question["limit"] = kClientsLookedAt;
  const AdminAnswer clients = ask_admin(settings, question);
  if (clients.ok()) {
    for (const json& client : member(clients.value(), "clients")) {
      found.clients[text(client, "client_id")] = client;
    }
  }
  return found;
}

// A second, between two looks.
json rates(const Look& before, const Look& now) {
  const double seconds = std::chrono::duration<double>(now.at - before.at).count();
  const std::map<std::string, json> earlier = statuses(before.status);
  json found = json::object();
  for (const char* name : {"grants", "releases", "refusals", "rejected"}) {
    std::int64_t count = 0;
    for (const auto& [id, node] : statuses(now.status)) {
      if (!earlier.contains(id)) continue;
      // Fewer than before: the node has been restarted.
      count += std::max<std::int64_t>(
          number(member(node, "totals"), name) - number(member(earlier.at(id), "totals"), name), 0);
    }
    found[name] =
        static_cast<std::int64_t>(static_cast<double>(count) / std::max(seconds, 1e-3) + 0.5);
  }
  return found;
}

std::string name_cell(const std::string& name) {
  return name.size() <= kKeyWidth ? name : name.substr(0, kKeyWidth - 1) + "+";
}

std::string describe_clients(const json& status) {
  const json clients = member(status, "clients");
  if (clients.empty()) return "clients   not judged: predict.mode is off";
  const std::int64_t suspects = sum_of(status, "suspects", "clients");
  const std::int64_t warming = sum_of(status, "warming", "clients");
  const std::int64_t healthy =
      std::max<std::int64_t>(0, sum_of(status, "profiles", "clients") - suspects - warming);
  std::string line = "clients   " + std::to_string(healthy) + " healthy  " +
                     std::to_string(suspects) + " suspect  " + std::to_string(warming) +
                     " too new to judge";
  const json causes = member(clients, "causes");
  for (const auto& [cause, count] : causes.items()) {
    line += "  " + cause + " " + count.dump();
  }
  if (member(clients, "self_suspect") == true) line += "  (the node suspects itself)";
  return line;
}

// Suspects first, then who asks most.
std::vector<json> busiest_clients(const Look& before, const Look& now) {
  const double seconds = std::max(std::chrono::duration<double>(now.at - before.at).count(), 1e-3);
  std::vector<json> clients;
  for (const auto& [id, client] : now.clients) {
    const auto earlier = before.clients.find(id);
    const std::int64_t known = earlier == before.clients.end()
                                   ? number(client, "operations")
                                   : number(earlier->second, "operations");
    const auto asked = std::max<std::int64_t>(number(client, "operations") - known, 0);
    clients.push_back(client);
    clients.back()["per_second"] =
        static_cast<std::int64_t>(static_cast<double>(asked) / seconds + 0.5);
  }
  std::stable_sort(clients.begin(), clients.end(), [](const json& a, const json& b) {
    const auto rank = [](const json& client) {
      return std::pair(member(client, "suspect") == true, number(client, "per_second"));
    };
    return rank(a) > rank(b);
  });
  clients.resize(std::min(clients.size(), kClientsShown));
  return clients;
}

std::string describe_client(const json& client) {
  return formatted("{:<20}  {:>8}  {:>8}  {:>8}  {:>10}  {:5.2f}  {}", client_name(client),
                   text(client, "sessions"), text(client, "holding"), text(client, "per_second"),
                   format_duration(number(client, "silent_ms") * kMillisecond),
                   client.value("score", 0.0), text(client, "cause"));
}

void describe_busiest(const std::vector<json>& clients, std::vector<std::string>& lines) {
  if (clients.empty()) return;
  lines.emplace_back(formatted("{:<20}  {:>8}  {:>8}  {:>8}  {:>10}  {:>5}  {}", "CLIENT",
                               "SESSIONS", "HOLDS", "A SECOND", "SILENT FOR", "SCORE", "CAUSE"));
  for (const json& client : clients) lines.push_back(describe_client(client));
  lines.emplace_back("");
}

std::string clock_line(const json& clock) {
  const std::string line = "clock     " + text(clock, "state");
  if (!clock.contains("half_width_ns")) return line + "  no bound: nothing is granted";
  return line + "  +-" + format_duration(number(clock, "half_width_ns")) + "  sigma " +
         format_duration(number(clock, "sigma_ns")) + "  source " + text(clock, "source");
}

std::string describe_lock(const json& lock) {
  std::string holders;
  for (const json& holder : member(lock, "holders")) {
    if (holders.size() > 40) {
      holders += " ...";
      break;
    }
    holders += (holders.empty() ? "" : ", ") + client_name(holder);
    if (holder.contains("who")) holders += " (" + shown(holder, "who") + ")";
    if (text(holder, "kept_for") == "suspended holder") holders += " suspended";
  }
  return formatted("{:<{}}  {:<9}  {:>7}  {:>10}  {:>10}  {}", name_cell(lock_label(lock)),
                   kKeyWidth, text(lock, "mode"), text(lock, "waiters"),
                   format_duration(longest_wait_ms(lock) * kMillisecond),
                   format_duration(held_ms(lock) * kMillisecond), holders);
}

std::vector<std::string> describe(const Look& now, const json& rate,
                                  const std::vector<json>& clients, std::size_t locks_max) {
  const json& status = now.status;
  std::vector<std::string> lines{
      text(status, "node") + "  version " + text(status, "version") + "  epoch " +
          text(status, "epoch") + "  up " + format_duration(number(status, "uptime_s") * kSecond),
      clock_line(member(status, "clock")),
      "a second  grants " + text(rate, "grants") + "  releases " + text(rate, "releases") +
          "  refusals " + text(rate, "refusals") + "  rejected datagrams " + text(rate, "rejected"),
      "now       sessions " + std::to_string(sum_of(status, "sessions")) + "  locks " +
          std::to_string(sum_of(status, "locks")) + "  waiters " +
          std::to_string(sum_of(status, "waiters")),
      describe_clients(status)};
  std::istringstream health(describe_problems(status) + describe_members(status));
  for (std::string line; std::getline(health, line);) lines.push_back(line);
  lines.emplace_back("");
  describe_busiest(clients, lines);
  lines.emplace_back(formatted("{:<{}}  {:<9}  {:>7}  {:>10}  {:>10}  {}", "LOCK", kKeyWidth,
                               "MODE", "WAITING", "LONGEST", "HELD FOR", "BY"));
  for (const json& lock : now.held["locks"]) {
    if (locks_max-- == 0) break;
    lines.push_back(describe_lock(lock));
  }
  if (now.held["locks"].empty() || now.held.contains("incomplete"))
    lines.push_back(with_unknown(now.held, "", "nothing is locked"));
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
  const json rate = rates(before, now);
  const std::vector<json> clients = busiest_clients(before, now);
  if (screen.used()) return screen.show(describe(now, rate, clients, kLocksLookedAt));
  std::string plain;
  for (const std::string& line : describe(now, rate, clients, kLocksShownPlain))
    plain += line + "\n";
  json object = now.held;
  object.update({{"status", now.status}, {"per_second", rate}, {"clients", clients}});
  report.result(object, plain);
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
