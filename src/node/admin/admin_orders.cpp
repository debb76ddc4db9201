#include "src/node/admin/admin_orders.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <thread>

#include <nlohmann/json.hpp>

#include "src/node/admin/cluster_answers.hpp"
#include "src/node/admin/whole_cluster.hpp"
#include "src/node/log/log.hpp"

namespace driftlock {
namespace {

using nlohmann::json;

class ForceReleaseTask final : public EngineTask {
 public:
  ForceReleaseTask(const LockKey& name, std::uint64_t token) : name_(name), token_(token) {}
  [[nodiscard]] bool run(Engine& engine, const ClockReading& now) override {
    knows_holders_ =
        knows_holders_ || engine.ownership().may_grant(now, name_) == wire::Status::kOk;
    released_ += engine.force_release(name_, token_, now);
    return true;
  }
  [[nodiscard]] std::uint32_t released() const { return released_; }
  [[nodiscard]] bool knows_holders() const { return knows_holders_; }

 private:
  const LockKey name_;
  const std::uint64_t token_;
  std::uint32_t released_ = 0;
  bool knows_holders_ = false;
};

class ForcedEndTask final : public EngineTask {
 public:
  explicit ForcedEndTask(const LockKey& name) : name_(name) {}
  [[nodiscard]] bool run(Engine& engine, const ClockReading& /*now*/) override {
    is_awaited_ = is_awaited_ || engine.awaits_forced_end(name_);
    return true;
  }
  [[nodiscard]] bool is_awaited() const { return is_awaited_; }

 private:
  const LockKey name_;
  bool is_awaited_ = false;
};

class TakeBackTask final : public EngineTask {
 public:
  TakeBackTask(const LockKey& name, std::uint64_t token, Duration grace)
      : name_(name), token_(token), grace_(grace) {}
  [[nodiscard]] bool run(Engine& engine, const ClockReading& now) override {
    has_begun_ = has_begun_ || engine.take_back(name_, token_, grace_, now);
    return true;
  }
  [[nodiscard]] bool has_begun() const { return has_begun_; }

 private:
  const LockKey name_;
  const std::uint64_t token_;
  const Duration grace_;
  bool has_begun_ = false;
};

// Returns what is still missing when a healthy store would have answered; null if nothing is.
const char* await_stored_release(const NodeView& view, const LockKey& name) {
  const auto give_up_at =
      std::chrono::steady_clock::now() + std::chrono::milliseconds(700);  // a peer waits 1 s
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(2))) {
    ForcedEndTask task(name);
    for (const auto& lcore : view.lcores) lcore->shard->ask(task);
    std::future<bool> lacks = view.cluster.lacks_release(name.namespace_id, slot_of(name));
    const bool is_stored =
        lacks.wait_until(give_up_at) == std::future_status::ready && !lacks.get();
    if (is_stored && !task.is_awaited()) return nullptr;
    if (std::chrono::steady_clock::now() < give_up_at) continue;
    return task.is_awaited()
               ? "the release is not stored yet. The lock stays taken until it is, or until the "
                 "holder's time to resume is over; if this node fails first, the holder may resume"
               : "the release is not stored yet, so a kept lock returns if its node fails first";
  }
}

json pass_to_owner(const NodeView& view, json order, cluster::NodeId owner,
                   const std::string& asker) {
  order["by"] = asker;
  const NodeAnswers answers = ask_peers(view.for_peers(), order, owner);
  if (answers.empty())
    return {{"error", "the lock has no owner now; try again"}, {"reason", "unknown"}};
  if (answers.front().answer.value("reason", "") != "no_answer") return answers.front().answer;
  return {{"error", "it is unknown whether the lock was released; " + answers.front().failure()},
          {"reason", "unknown"}};
}

json take_back(const NodeView& view, const LockKey& name, const json& question) {
  constexpr std::int64_t kGraceMaxMs = 86'400'000;
  const std::int64_t grace_ms = question.value("grace_ms", std::int64_t{0});
  if (grace_ms < 0 || grace_ms > kGraceMaxMs) return {{"error", "a grace is at most one day"}};
  TakeBackTask task(name, question.value("token", std::uint64_t{0}),
                    Duration(grace_ms * kMillisecond));
  for (const auto& lcore : view.lcores) lcore->shard->ask(task);
  if (task.has_begun()) return {{"begun", true}};
  return {{"error", "no client has that hold now, or too many holds are being taken back"},
          {"reason", "not_held"}};
}

json force_release(const NodeView& view, const LockKey& name, const json& question) {
  ForceReleaseTask task(name, question.value("token", std::uint64_t{0}));
  for (const auto& lcore : view.lcores) lcore->shard->ask(task);
  const char* const unstored =
      question.value("awaits_store", true) ? await_stored_release(view, name) : nullptr;
  if (task.released() == 0 && unstored == nullptr) {
    const char* const none = question.value("token", std::uint64_t{0}) != 0
                                 ? "nobody holds it, or nobody by that token"
                                 : "nobody holds it";
    return {{"error", task.knows_holders()
                          ? none
                          : "nothing was released, and its holder is unknown: the node does not "
                            "serve the lock now, or the holder has not reclaimed it yet"},
            {"reason", "not_held"}};
  }
  json answer{{"released", task.released()}};
  const std::string trouble = view.cluster.report().trouble;
  if (unstored != nullptr) answer["warning"] = unstored + (trouble.empty() ? "" : ": " + trouble);
  return answer;
}

}  // namespace

json take_lock_answer(const NodeView& view, const json& question, const std::string& asker) {
  const std::string command = question.value("command", "");
  const std::string key = question.value("key", "");
  const std::int64_t space = question.value("namespace", std::int64_t{0});
  if (key.empty() || key.size() > kNameBytesMax || space < 0 || space > 65535)
    return {{"error", command + " wants a key of 1 to 1024 bytes and a namespace of 0 to 65535"}};
  if (is_for_cluster(view.for_peers(), question)) {
    const cluster::NodeId owner =
        view.cluster.report().map.slots[slot_named_by(question)].owner.node;
    if (owner != 0 && owner != view.node_id()) return pass_to_owner(view, question, owner, asker);
  }
  const std::string known = key_of_name(key);
  const LockKey name{static_cast<std::uint16_t>(space),
                     {reinterpret_cast<const std::uint8_t*>(known.data()), known.size()}};
  return (command == "take_back" ? take_back : force_release)(view, name, question);
}

json log_level_answer(const json& question) {
  const std::string level = question.value("level", "");
  if (!set_log_level(level)) {
    return {{"error", "level is one of debug, info, warning, error, off"}};
  }
  return {{"level", level}};
}

json reload_keys_answer(const NodeView& view) {
  const std::uint64_t ended_before = sum_of(view.lcores, &EngineGauges::sessions_withdrawn);
  const std::shared_ptr<const Tenants> before = view.settings.tenants();
  const Status reloaded = view.reload_keys();
  if (!reloaded.ok()) return {{"error", reloaded.error().message}};
  compare_with_peers(view.for_settings());
  json others = json::array();
  for (const auto& [node, options] : view.agreement.differences()) {
    if (std::ranges::count(options, "auth.keys_file") != 0) others.push_back(node);
  }
  json revoked = json::array();
  const std::shared_ptr<const Tenants> tenants = view.settings.tenants();
  for (const auto& [id, key] : tenants->keys) {
    if (key.is_from_file && key.is_revoked) revoked.push_back(id);
  }
  json removed = json::array();
  for (const auto& [id, key] : before->keys) {
    if (key.is_from_file && !tenants->keys.contains(id)) removed.push_back(id);
  }
  return {{"reloaded", view.options.auth.keys_file},
          {"removed_ids", std::move(removed)},
          {"revoked_ids", std::move(revoked)},
          {"nodes_with_other_keys", std::move(others)},
          {"sessions_of_former_keys", sum_of(view.lcores, &EngineGauges::sessions_of_former_keys)},
          {"sessions_ended", sum_of(view.lcores, &EngineGauges::sessions_withdrawn) - ended_before},
          {"sessions_in_clear", sum_of(view.lcores, &EngineGauges::sessions_in_clear)},
          {"edited_options", view.edited_options()}};
}

json rehearse_answer(const NodeView& view, const json& question) {
  if (view.rehearsal == nullptr) {
    return {{"error", "faults can be set where clock.source = \"simulated\""}};
  }
  constexpr std::array kFaults{"unreadable", "unsynchronized", "offset_ns",
                               "drift_ppb",  "noise_ns",       "max_error_ns"};
  const auto is_asked = [&question](const char* name) { return question.contains(name); };
  if (question.size() > 1 + question.count("scope") && std::ranges::none_of(kFaults, is_asked)) {
    return {{"error",
             "no such fault; there are unreadable, unsynchronized, offset_ns, drift_ppb, noise_ns "
             "and max_error_ns"}};
  }
  SimulatedFaults faults = view.rehearsal->faults();
  faults.unreadable = question.value("unreadable", faults.unreadable);
  faults.unsynchronized = question.value("unsynchronized", faults.unsynchronized);
  faults.offset_ns = question.value("offset_ns", faults.offset_ns);
  faults.drift_ppb = question.value("drift_ppb", faults.drift_ppb);
  faults.noise_ns = question.value("noise_ns", faults.noise_ns);
  faults.max_error_ns = question.value("max_error_ns", faults.max_error_ns);
  view.rehearsal->set_faults(faults);
  return {{"unreadable", faults.unreadable}, {"unsynchronized", faults.unsynchronized},
          {"offset_ns", faults.offset_ns},   {"drift_ppb", faults.drift_ppb},
          {"noise_ns", faults.noise_ns},     {"max_error_ns", faults.max_error_ns}};
}

}  // namespace driftlock
