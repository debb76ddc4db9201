#include "src/node/web/status_page.hpp"

#include <array>

#include <nlohmann/json.hpp>
#include "src/node/admin/admin.hpp"

namespace driftlock {
namespace {

constexpr auto kStateAge = std::chrono::seconds(1);

struct PageSection {
  const char* name;
  const char* question;  // to the admin socket's answerer
  bool names = false;    // locks or clients
};
constexpr std::array kSections{
    PageSection{"clock", R"({"command": "clock"})"},
    PageSection{"locks", R"({"command": "holders", "scope": "cluster", "limit": 50})", true},
    PageSection{
        "waiting",
        R"({"command": "holders", "scope": "cluster", "waiting": true, "hottest": true, "limit": 20})",
        true},
    // What a node has not got is answered with an error, and the page leaves it out.
    PageSection{"clocks", R"({"command": "clocks"})"},
    PageSection{"cluster", R"({"command": "cluster"})"},
    PageSection{"clients", R"({"command": "clients", "scope": "cluster", "limit": 20})", true},
    PageSection{"times", R"({"command": "times", "scope": "cluster"})"},
    PageSection{"predict", R"({"command": "predict"})"},
};

void append(std::string& out, const char* name, const std::string& json) {
  out.append(",\"").append(name).append("\":").append(json);
}

}  // namespace

std::string StatusPage::state_json(bool shows_names) {
  std::unique_lock lock(mutex_);
  State& state = states_[shows_names ? 1 : 0];
  const auto now = std::chrono::steady_clock::now();
  if (state.json.empty() || now - state.made_at >= kStateAge) {
    // Meanwhile others get the one before.
    state.made_at = std::chrono::steady_clock::time_point::max();
    lock.unlock();
    std::string made = make_state(shows_names);
    lock.lock();
    state = {std::move(made), now};
  }
  return state.json;
}

std::string StatusPage::make_state(bool shows_names) const {
  std::string out = "{\"unix_ms\":" + std::to_string(unix_now_ns() / kMillisecond);
  const auto ask = [&](const char* name, const std::string& question) {
    std::string answer =
        answer_admin(question, view_, "/metrics", "status page", AdminRole::kWatcher);
    answer.pop_back();  // its newline
    append(out, name, answer);
  };
  const nlohmann::json status{{"command", "status"}, {"scope", "cluster"}, {"names", shows_names}};
  ask("status", status.dump());
  for (const PageSection& section : kSections) {
    if (section.names && !shows_names) {
      append(out, section.name,
             R"({"error":")" + std::string(kNamesAreHidden) +
                 R"(","locks":[],"deadlocks":[],"clients":[]})");
      continue;
    }
    ask(section.name, section.question);
  }
  return out + "}\n";
}

std::string StatusPage::search_json(const Search& search) {
  const auto& [word, name_of_lock, space, from_unix_ms, to_unix_ms] = search;
  using nlohmann::json;
  const std::unique_lock lock(search_mutex_, std::try_to_lock);
  const Nanoseconds now_ns =
      std::chrono::steady_clock::now().time_since_epoch() / std::chrono::nanoseconds(1);
  if (!lock.owns_lock() || !searches_.take(now_ns, 5.0, 10.0)) return "";
  const bool is_filtered = !word.empty() || !name_of_lock.empty() || !space.empty();
  json question{
      {"scope", "cluster"}, {"search", word}, {"limit", is_filtered || to_unix_ms != 0 ? 50 : 5}};
  if (!name_of_lock.empty()) question.update({{"key", name_of_lock}, {"queues", true}});
  if (!space.empty()) {
    const std::optional<std::uint16_t> id = view_.settings.tenants()->find_namespace(space);
    if (!id) return R"({"error":"a namespace is a number from 0 to 65535, or has a name"})";
    question["namespace"] = *id;
  }
  if (to_unix_ms != 0)
    question.update({{"from_unix_ms", from_unix_ms}, {"to_unix_ms", to_unix_ms}});
  std::string out = "{\"unix_ms\":" + std::to_string(unix_now_ns() / kMillisecond);
  for (const auto& [name, command] :
       {std::pair("locks", "holders"), std::pair("clients", "clients"),
        std::pair("history", "history")}) {
    if (!is_filtered && command != std::string_view("history")) continue;  // the state has them
    if (!name_of_lock.empty() && command == std::string_view("clients")) continue;
    question["command"] = command;
    append(out, name,
           answer_admin(question.dump(-1, ' ', false, json::error_handler_t::replace), view_,
                        "/metrics", "status page", AdminRole::kWatcher));
  }
  return out + "}\n";
}

std::string StatusPage::history_json(std::int64_t since_unix_ms) const {
  std::string out =
      R"({"fields":["unix_ms","state","earliest_ns","latest_ns","sigma_ns","grants","releases",)"
      R"("refusals","rejected","sessions","locks","waiters"],"samples":[)";
  bool first = true;
  for (const History::Sample& sample : history_.samples()) {
    const Nanoseconds unix_ms = sample.unix_ns / kMillisecond;
    if (unix_ms <= since_unix_ms) continue;
    if (!first) out += ',';
    first = false;
    out.append("[").append(std::to_string(unix_ms));
    out.append(",\"").append(to_string(sample.state)).append("\"");
    for (const Nanoseconds value : {sample.earliest_ns, sample.latest_ns, sample.sigma_ns}) {
      out.append(",").append(std::to_string(value));
    }
    for (const std::uint64_t value :
         {sample.grants, sample.releases, sample.refusals, sample.rejected, sample.sessions,
          sample.locks, sample.waiters}) {
      out.append(",").append(std::to_string(value));
    }
    out += ']';
  }
  return out + "]}\n";
}

}  // namespace driftlock
