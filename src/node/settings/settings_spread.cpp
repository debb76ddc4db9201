#include "src/node/settings/settings_spread.hpp"

#include <pthread.h>

#include <ranges>

#include "src/node/admin/cluster_problems.hpp"
#include "src/node/admin/whole_cluster.hpp"
#include "src/node/log/log.hpp"
#include "src/node/settings/etcd_settings.hpp"
#include "src/node/settings/ticket_renewal.hpp"

namespace driftlock {
namespace {

using namespace std::chrono_literals;

Result<SharedSettings> unseal_settings(const SettingsView& view, std::string_view bytes) {
  return SharedSettings::unseal(bytes, keys_between_nodes(view.cluster_keyring.in_use()));
}

std::string seal_settings(const SettingsView& view, const SharedSettings& settings) {
  return settings.seal(view.cluster_keyring.in_use().front().between_nodes);
}

// Sends the requests of an EtcdSettings. One request is under way at most.
class EtcdCopy {
 public:
  explicit EtcdCopy(const SettingsView& view)
      : view_(view), copy_(store_keys(view.options).settings()) {}

  // Reads the copy if it has changed, and writes it if it lacks something. It waits only briefly.
  void turn() {
    if (!view_.cluster.report().trusts_etcd) return;
    has_served_ = has_served_ || view_.cluster.report().serving;
    for (int requests = 0; requests < 2; ++requests) {
      if (!answer_.valid()) ask();
      if (answer_.wait_for(200ms) != std::future_status::ready) return;
      const cluster::CoordinatorAnswer answer = answer_.get();
      if (!answer.reached) return;
      take(answer);
      if (!is_behind()) return;
    }
  }
  [[nodiscard]] std::shared_ptr<const SharedSettings> content() const { return content_; }
  // See SettingsSpread::trouble(). Nothing until etcd has answered.
  [[nodiscard]] std::optional<std::string> trouble() const {
    if (!unmerged_ || !copy_.hides_changes_from(*view_.settings.shared())) return unmerged_;
    return "this node cannot read the cluster's keys and rules in etcd (" +
           copy_.content().error().message +
           "), so it does not know which keys are revoked. Restore the file cluster-keys or "
           "settings of a node's state directory, and restart. To give up all of them, "
           "revocations included, delete " +
           store_keys(view_.options).settings() + " in etcd";
  }

 private:
  // A node with a wrong key must write nothing that the others cannot read. Any other node writes
  // at once, so that a node that is joining learns of the revocations that etcd has lost.
  [[nodiscard]] bool is_behind() const {
    const bool has_right_key = content_ && (has_served_ || !content_->entries().empty());
    return unmerged_ == "" && copy_.is_behind(*view_.settings.shared()) &&
           (has_right_key || view_.cluster.report().serving);
  }

  void ask() {
    const SecretKey key = view_.cluster_keyring.in_use().front().between_nodes;
    answer_ = view_.cluster.ask_etcd(is_behind() ? copy_.write(*view_.settings.shared(), key)
                                                 : copy_.read());
  }

  void take(const cluster::CoordinatorAnswer& answer) {
    if (!copy_.take(answer, keys_between_nodes(view_.cluster_keyring.in_use()))) return;
    const Result<SharedSettings>& read = copy_.content();
    content_ = read.ok() ? std::make_shared<SharedSettings>(read.value()) : nullptr;
    const Status merged = read.ok() ? view_.settings.merge(read.value()) : done();
    unmerged_ = merged.ok()
                    ? ""
                    : "the cluster's keys and rules are not in effect: " + merged.error().message;
  }

  const SettingsView& view_;
  EtcdSettings copy_;
  std::future<cluster::CoordinatorAnswer> answer_;
  std::optional<std::string> unmerged_;  // why the node has not taken over what it has read
  std::shared_ptr<const SharedSettings> content_;
  bool has_served_ = false;
};

void fetch_settings(const SettingsView& view, cluster::NodeId node) {
  for (const auto& each : ask_peers<SettingsPart>(view, SettingsQuestion(), node)) {
    if (!each.ok() || !each.answer->sealed) continue;
    // If this fails, the Agreement reports the difference.
    if (const auto theirs = unseal_settings(view, *each.answer->sealed); theirs.ok())
      static_cast<void>(view.settings.merge(theirs.value()));
  }
}

// Compares the settings with the peers', unless all agreed last time and none can have changed.
class Comparisons {
 public:
  void turn(const SettingsView& view) {
    State state{view.agreement.version(), {}};
    bool are_quiet = true;
    const ClusterReport report = view.cluster.report();
    for (const ClusterReport::NodeLine& node : report.nodes | std::views::drop(1)) {
      const std::uint64_t period = node.quiet_of(cluster::Copied::kSettings).number;
      state.periods[node.record.id] = period;
      are_quiet = are_quiet && period != 0;
    }
    if (are_quiet && state == agreed_) return;
    agreed_ = compare_with_peers(view) ? std::optional(std::move(state)) : std::nullopt;
  }
  // A peer's question can tell of a change before its next statement does.
  void forget_agreement() { agreed_.reset(); }

 private:
  struct State {
    std::uint64_t own_version = 0;
    std::map<cluster::NodeId, std::uint64_t> periods;
    friend bool operator==(const State&, const State&) = default;
  };
  std::optional<State> agreed_;
};

// Returns false if the node has not joined soon.
bool await_join(const SettingsView& view) {
  for (int i = 0; i < 25 && !view.cluster.report().serving; ++i) std::this_thread::sleep_for(5ms);
  return view.cluster.report().serving;
}

}  // namespace

bool compare_with_peers(const SettingsView& view) {
  std::map<cluster::NodeId, Agreement::Digests> others;
  const auto answers = ask_peers<Agreement::Digests>(view, DigestsQuestion());
  for (const auto& each : answers) {
    if (each.ok()) others[each.node] = each.answer.value();
  }
  for (const auto& [node, digests] : others) {
    const auto theirs = digests.find(Agreement::kShared);
    if (theirs != digests.end() && theirs->second != view.agreement.digests()[Agreement::kShared])
      fetch_settings(view, node);
  }
  view.agreement.compare(others);
  return std::ranges::count(others | std::views::values, view.agreement.digests()) ==
         std::ssize(answers);
}

void SettingsSpread::start(const SettingsView& node) {
  thread_ = std::jthread([this, view = node](const std::stop_token& stopping) {
    pthread_setname_np(pthread_self(), "settings");
    run(view, stopping);
  });
}

void SettingsSpread::run(const SettingsView& view, const std::stop_token& stopping) {
  EtcdCopy etcd(view);
  Comparisons comparisons;
  TicketRenewal tickets;
  bool has_joined = false;
  // After a start, the turns follow each other quickly until the peers are known.
  for (auto pause = 125ms; !stopping.stop_requested();) {
    etcd.turn();
    const std::optional<std::string> found = etcd.trouble();
    const std::string trouble = found.value_or("");
    if (found && !has_caught_up())
      view.cluster.stay_out(trouble.empty() ? std::nullopt
                                            : std::optional(cluster::Note{trouble, true}));
    if (has_caught_up() && !trouble.empty() && trouble != this->trouble())
      log_line(LogLevel::kError, trouble);
    std::unique_lock lock(mutex_);
    in_etcd_ = etcd.content();
    trouble_ = trouble;
    has_caught_up_ = has_caught_up_ || found == "";
    lock.unlock();
    if (found && !has_joined && !await_join(view)) continue;
    if (found) comparisons.turn(view);
    if (found && !std::exchange(has_joined, true)) view.cluster.hold_back(false);
    view.settings.store_again();
    tickets.turn(view);
    lock.lock();
    woken_.wait_for(lock, stopping, found ? pause : 25ms, [this] { return is_woken_; });
    if (std::exchange(is_woken_, false)) comparisons.forget_agreement();
    if (has_joined) pause = std::min(2 * pause, 2000ms);
  }
}

bool SettingsSpread::has_caught_up() const {
  const std::lock_guard held(mutex_);
  return has_caught_up_;
}

std::string SettingsSpread::trouble() const {
  const std::lock_guard held(mutex_);
  return trouble_;
}

void SettingsSpread::wake() {
  const std::lock_guard held(mutex_);
  is_woken_ = true;
  woken_.notify_one();
}

std::uint64_t SettingsSpread::version_in_etcd(const std::string& name) const {
  const std::lock_guard held(mutex_);
  return in_etcd_ ? in_etcd_->version_of(name) : 0;
}

admin::Spread SettingsSpread::confirm(const SettingsView& view, const std::string& name) {
  const std::uint64_t version = view.settings.shared()->version_of(name);
  const auto give_up_at = std::chrono::steady_clock::now() + 2s;
  const auto is_late = [](const NodeAnswer<SettingsPart>& each) {
    return each.ok() && each.answer->has == false;
  };
  NodeAnswers<SettingsPart> answers;
  do {
    wake();
    std::this_thread::sleep_for(25ms);
    answers = ask_peers<SettingsPart>(view, SettingsQuestion{{}, name, version});
  } while ((std::ranges::any_of(answers, is_late) || version_in_etcd(name) < version) &&
           std::chrono::steady_clock::now() < give_up_at);
  std::set<cluster::NodeId> reached{view.node_id()};
  std::vector<admin::LateNode> missing;
  for (const NodeAnswer<SettingsPart>& each : answers) {
    if (each.ok() && !is_late(each)) {
      reached.insert(each.node);
    } else {
      missing.push_back({each.node, each.ok() ? "it is slow" : each.answer.error().message});
    }
  }
  for (const cluster::NodeId node : stopped_voters(view.cluster.report()))
    missing.push_back({node, "it is stopped"});
  return {{}, {reached.begin(), reached.end()}, missing, version_in_etcd(name) >= version};
}

SettingsPart SettingsSpread::answer_peer(const SettingsView& view,
                                         const SettingsQuestion& question) {
  const std::shared_ptr<const SharedSettings> own = view.settings.shared();
  if (!question.name) return {.sealed = seal_settings(view, *own)};
  const bool has = own->version_of(*question.name) >= question.version;
  if (!has) wake();
  return {.has = has};
}

}  // namespace driftlock
