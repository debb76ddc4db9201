#include "src/node/web/status_page.hpp"

#include "src/answers/clients.hpp"
#include "src/answers/cluster.hpp"
#include "src/answers/codec.hpp"
#include "src/node/admin/admin.hpp"

namespace driftlock {
namespace {

constexpr auto kStateAge = std::chrono::seconds(1);

// An object whose members are answers of the admin socket. If the node has no such part, the member
// is an error, and the page leaves its section out.
class PageSections {
 public:
  explicit PageSections(const NodeView& view) : view_(view) {}

  template <typename Asked>
  void ask(const char* name, Asked question, const char* scope = admin::kWholeCluster) {
    question.scope = scope;
    const std::string line = admin::write_json(admin::value_of(admin::named(std::move(question))));
    add(name, answer_admin(line, view_, "/metrics", "status page", AdminRole::kWatcher));
  }
  void add(const char* name, const std::string& json) {
    text_.append(",\"").append(name).append("\":").append(json);
    if (text_.ends_with('\n')) text_.pop_back();
  }
  [[nodiscard]] std::string finish() const { return text_ + "}\n"; }

 private:
  const NodeView& view_;
  std::string text_ = "{\"unix_ms\":" + std::to_string(unix_now_ns() / kMillisecond);
};

template <typename Asked>
Asked limited_to(std::int64_t limit) {
  Asked question;
  question.limit = limit;
  return question;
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
  PageSections state(view_);
  admin::StatusQuestion status;
  status.names = shows_names;
  state.ask("status", status);
  state.ask("clock", admin::ClockQuestion());
  state.ask("clocks", admin::ClocksQuestion());
  state.ask("cluster", admin::ClusterQuestion(), "");
  state.ask("times", admin::TimesQuestion());
  state.ask("predict", admin::PredictQuestion());
  if (!shows_names) {
    for (const char* name : {"locks", "waiting", "clients"})
      state.add(name, R"({"error":")" + std::string(kNamesAreHidden) +
                          R"(","locks":[],"deadlocks":[],"clients":[]})");
    return state.finish();
  }
  state.ask("locks", limited_to<admin::HoldersQuestion>(50));
  auto hottest = limited_to<admin::HoldersQuestion>(20);
  hottest.waiting = hottest.hottest = true;
  state.ask("waiting", hottest);
  state.ask("clients", limited_to<admin::ClientsQuestion>(20));
  return state.finish();
}

std::string StatusPage::search_json(const Search& search) {
  const auto& [word, name_of_lock, space, from_unix_ms, to_unix_ms] = search;
  const std::unique_lock lock(search_mutex_, std::try_to_lock);
  const Nanoseconds now_ns =
      std::chrono::steady_clock::now().time_since_epoch() / std::chrono::nanoseconds(1);
  if (!lock.owns_lock() || !searches_.take(now_ns, 5.0, 10.0)) return "";
  const bool is_filtered = !word.empty() || !name_of_lock.empty() || !space.empty();
  auto filter = limited_to<admin::LockSearch>(is_filtered || to_unix_ms != 0 ? 50 : 5);
  filter.search = word;
  filter.key = name_of_lock;
  if (!space.empty()) {
    filter.namespace_id = view_.settings.tenants()->find_namespace(space);
    if (!filter.namespace_id)
      return R"({"error":"a namespace is a number from 0 to 65535, or has a name"})";
  }
  PageSections found(view_);
  admin::HoldersQuestion holders{filter};
  holders.queues = !name_of_lock.empty();
  if (is_filtered) found.ask("locks", holders);  // otherwise the state has them
  if (is_filtered && name_of_lock.empty()) found.ask("clients", admin::ClientsQuestion{filter});
  admin::HistoryQuestion history{filter};
  if (to_unix_ms != 0) {
    history.from_unix_ms = from_unix_ms;
    history.to_unix_ms = to_unix_ms;
  }
  found.ask("history", history);
  return found.finish();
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
