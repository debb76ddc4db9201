#include "src/node/admin/admin_orders.hpp"

#include <algorithm>
#include <chrono>
#include <thread>

#include "src/node/admin/cluster_answers.hpp"
#include "src/node/admin/whole_cluster.hpp"
#include "src/node/log/log.hpp"

namespace driftlock {
namespace {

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

// Returns carry_out(name), at the lock's owner.
template <typename Order, typename CarryOut>
Result<typename Order::Answer> at_owner(const NodeView& view, const Order& order,
                                        const CarryOut& carry_out) {
  if (order.key.empty() || order.key.size() > kNameBytesMax)
    return Error{order.command + " wants a key of 1 to 1024 bytes", ErrorCode::kUsage};
  const std::string key = key_of_name(order.key);
  const LockKey name{order.namespace_id,
                     {reinterpret_cast<const std::uint8_t*>(key.data()), key.size()}};
  const cluster::NodeId owner = is_for_cluster(view.for_peers(), order)
                                    ? view.cluster.report().map.slots[slot_of(name)].owner.node
                                    : 0;
  if (owner == 0 || owner == view.node_id()) return carry_out(name);
  const auto answers = ask_peers<typename Order::Answer>(view.for_peers(), order, owner);
  if (answers.empty()) return Error{"the lock has no owner now; try again", ErrorCode::kUnknown};
  const auto& of_owner = answers.front();
  if (of_owner.ok() || of_owner.answer.error().code != ErrorCode::kNoAnswer) return of_owner.answer;
  return Error{"it is unknown whether the lock was released; " + of_owner.failure(),
               ErrorCode::kUnknown};
}

Result<admin::Begun> take_back_here(const NodeView& view, const admin::TakeBackOrder& order,
                                    const LockKey& name) {
  constexpr std::int64_t kGraceMaxMs = 86'400'000;
  if (order.grace_ms < 0 || order.grace_ms > kGraceMaxMs)
    return Error{"a grace is at most one day"};
  TakeBackTask task(name, order.token, Duration(order.grace_ms * kMillisecond));
  for (const auto& lcore : view.lcores) lcore->shard->ask(task);
  if (task.has_begun()) return admin::Begun();
  return Error{"no client has that hold now, or too many holds are being taken back",
               ErrorCode::kNotHeld};
}

Result<admin::Released> force_release_here(const NodeView& view,
                                           const admin::ForceReleaseOrder& order,
                                           const LockKey& name) {
  ForceReleaseTask task(name, order.token);
  for (const auto& lcore : view.lcores) lcore->shard->ask(task);
  const char* const unstored = order.awaits_store ? await_stored_release(view, name) : nullptr;
  if (task.released() == 0 && unstored == nullptr) {
    const char* const none =
        order.token != 0 ? "nobody holds it, or nobody by that token" : "nobody holds it";
    return Error{task.knows_holders()
                     ? none
                     : "nothing was released, and its holder is unknown: the node does not "
                       "serve the lock now, or the holder has not reclaimed it yet",
                 ErrorCode::kNotHeld};
  }
  admin::Released answer{{}, task.released()};
  const std::string trouble = view.cluster.report().trouble;
  if (unstored != nullptr) answer.warning = unstored + (trouble.empty() ? "" : ": " + trouble);
  return answer;
}

}  // namespace

Result<admin::Released> force_release(const NodeView& view, const admin::ForceReleaseOrder& order) {
  return at_owner(view, order,
                  [&](const LockKey& name) { return force_release_here(view, order, name); });
}

Result<admin::Begun> take_back(const NodeView& view, const admin::TakeBackOrder& order) {
  return at_owner(view, order,
                  [&](const LockKey& name) { return take_back_here(view, order, name); });
}

Result<admin::LogLevelSet> log_level_answer(const admin::LogLevelOrder& order) {
  if (!set_log_level(order.level)) return Error{"level is one of debug, info, warning, error, off"};
  return admin::LogLevelSet{{}, order.level};
}

Result<admin::KeysReloaded> reload_keys_answer(const NodeView& view) {
  const std::uint64_t ended_before = sum_of(view.lcores, &EngineGauges::sessions_withdrawn);
  const std::shared_ptr<const Tenants> before = view.settings.tenants();
  if (const Status reloaded = view.reload_keys(); !reloaded.ok()) return reloaded.error();
  compare_with_peers(view.for_settings());
  admin::KeysReloaded answer;
  answer.reloaded = view.options.auth.keys_file;
  for (const auto& [node, options] : view.agreement.differences()) {
    if (std::ranges::count(options, "auth.keys_file") != 0)
      answer.nodes_with_other_keys.push_back(node);
  }
  const std::shared_ptr<const Tenants> tenants = view.settings.tenants();
  for (const auto& [id, key] : tenants->keys) {
    if (key.is_from_file && key.is_revoked) answer.revoked_ids.push_back(id);
  }
  for (const auto& [id, key] : before->keys) {
    if (key.is_from_file && !tenants->keys.contains(id)) answer.removed_ids.push_back(id);
  }
  answer.sessions_of_former_keys = sum_of(view.lcores, &EngineGauges::sessions_of_former_keys);
  answer.sessions_ended = sum_of(view.lcores, &EngineGauges::sessions_withdrawn) - ended_before;
  answer.sessions_in_clear = sum_of(view.lcores, &EngineGauges::sessions_in_clear);
  answer.edited_options = view.edited_options();
  return answer;
}

Result<admin::ClockFaultsSet> rehearse_answer(const NodeView& view,
                                              const admin::RehearseOrder& order) {
  if (view.rehearsal == nullptr)
    return Error{"faults can be set where clock.source = \"simulated\""};
  if (order.has_unknown_field) {
    return Error{
        "no such fault; there are unreadable, unsynchronized, offset_ns, drift_ppb, noise_ns and "
        "max_error_ns"};
  }
  SimulatedFaults faults = view.rehearsal->faults();
  faults.unreadable = order.unreadable.value_or(faults.unreadable);
  faults.unsynchronized = order.unsynchronized.value_or(faults.unsynchronized);
  faults.offset_ns = order.offset_ns.value_or(faults.offset_ns);
  faults.drift_ppb = order.drift_ppb.value_or(faults.drift_ppb);
  faults.noise_ns = order.noise_ns.value_or(faults.noise_ns);
  faults.max_error_ns = order.max_error_ns.value_or(faults.max_error_ns);
  view.rehearsal->set_faults(faults);
  return admin::ClockFaultsSet{{},
                               {faults.unreadable, faults.unsynchronized, faults.offset_ns,
                                faults.drift_ppb, faults.noise_ns, faults.max_error_ns}};
}

}  // namespace driftlock
