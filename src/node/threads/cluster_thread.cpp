#include "src/node/threads/cluster_thread.hpp"

#include <pthread.h>

#include <algorithm>

#include "src/node/log/log.hpp"

namespace driftlock {

void ClusterThread::start() {
  thread_ = std::thread([this] {
    pthread_setname_np(pthread_self(), "cluster");
    log_in_background();
    do {
      take_commands();
      turn();
      publish();
    } while (rest());
  });
}

void ClusterThread::stop() {
  if (!thread_.joinable()) return;
  post([this] { begin_stop(); });
  thread_.join();
  desk_.stop();
}

void ClusterThread::post(std::function<void()> command) {
  const std::lock_guard held(mutex_);
  commands_.push_back(std::move(command));
  bell_.ring();
}

void ClusterThread::take_commands() {
  std::vector<std::function<void()>> commands;
  {
    const std::lock_guard held(mutex_);
    commands.swap(commands_);
  }
  for (const auto& command : commands) command();
}

void ClusterThread::publish() {
  const cluster::Member& member = node().member();
  const ClockReading time = member.now();
  const Nanoseconds jumped_ns = member.time().jumped();  // the report has times of day
  const std::lock_guard held(mutex_);
  report_.self = member.self().id;
  report_.serve_until_ns = after_setting(member.serve_until(), jumped_ns);
  report_.serving = time.tai.latest < member.serve_until();
  report_.etcd_round_trip_ns = member.requests().round_trip();
  if (report_.counters.put_backs != member.counters().put_backs)
    report_.put_back_at_ns = now_().tai.middle();
  report_.trouble = member.trouble();
  report_.has_ended = member.phase() == cluster::MemberPhase::kOusted;
  report_.has_yielded = node().has_yielded();
  report_.disk_is_behind = node().disk_is_behind();
  report_.brings_kept = node().kept_writer().has_brought();
  report_.lacks_room_for_kept = node().kept_loader().lacks_room();
  report_.counters = member.counters();
  report_.standbys = node().roster().standbys();
  report_.busy_sessions = node().roster().busy_sessions();
  report_.windows = node().windows();
  if (const std::pair map(member.view().map_changes(), jumped_ns);
      std::exchange(published_map_, map) != map) {
    report_.map = later_by(member.map(), jumped_ns);
    slots_.clear();
    for (const cluster::SlotEntry& slot : report_.map.slots) ++slots_[slot.owner.node];
  }
  report_.voters = member.tenure().quorum().voters();
  report_.answering.clear();
  const Nanoseconds lately_ns = saturating_add(time.tai.earliest, -kSecond);
  for (const auto& [id, address] : report_.voters) {
    if (!member.is_member() && member.view().told_renewals().has_told_since(id, lately_ns))
      report_.answering.insert(id);
  }
  report_.service = member.service().number();
  report_.trusts_etcd = member.service().trusts_coordinator();
  report_.awaited = member.take_over().awaited();
  report_.nodes.clear();
  report_.nodes.push_back(
      {later_by(member.self(), jumped_ns), slots_[member.self().id], report_.serving});
  for (const auto& [id, peer] : member.peers()) {
    report_.nodes.push_back(
        {later_by(peer.record, jumped_ns), slots_[id], cluster::seems_alive(peer, time),
         peer.lapsed || time.estimate_ns < saturating_add(peer.got_end_ns, kSecond),
         after_setting(peer.heard_at_ns, jumped_ns), peer.heard && peer.heard_at_ns == kLongAgo});
  }
  complete(report_);
}

ClusterReport ClusterThread::report() const {
  const std::lock_guard held(mutex_);
  return report_;
}

std::string ClusterThread::why_ended() const {
  const std::lock_guard held(mutex_);
  return report_.has_ended ? report_.trouble : "";
}

void ClusterThread::drain(bool draining) {
  const std::lock_guard held(mutex_);
  report_.is_drained = draining;
  commands_.emplace_back([this, draining] { node().drain(draining); });
  bell_.ring();
}

void ClusterThread::stay_out(std::optional<cluster::Note> why) {
  post([this, why = std::move(why)] { node().stay_out(why); });
}

void ClusterThread::hold_back(bool is_held_back) {
  post([this, is_held_back] { node().hold_back(is_held_back); });
}

void ClusterThread::remove(cluster::NodeId id) {
  post([this, id] { node().remove(id); });
}

void ClusterThread::set_keys(std::vector<SecretKey> between_nodes) {
  post([this, keys = std::move(between_nodes)] { node().set_keys(keys); });
}

// The second command runs after a turn, which takes the lcores' changes.
std::future<bool> ClusterThread::lacks_release(std::uint16_t namespace_id, std::uint16_t slot) {
  const auto promise = std::make_shared<std::promise<bool>>();
  const auto look = [this, promise, namespace_id, slot] {
    const auto& unwritten = node().kept_writer().unwritten();
    promise->set_value(std::any_of(unwritten.lower_bound({namespace_id, 0}),
                                   unwritten.upper_bound({namespace_id, UINT64_MAX}),
                                   [slot](const auto& each) {
                                     return each.second.slot == slot && each.second.record.empty();
                                   }));
  };
  std::future<bool> answer = promise->get_future();
  post([this, look] { post(look); });
  return answer;
}

std::future<cluster::CoordinatorAnswer> ClusterThread::ask_etcd(
    const cluster::CoordinatorRequest& /*request*/) {
  cluster::CoordinatorAnswer none;
  none.trouble = "this node has no etcd";
  std::promise<cluster::CoordinatorAnswer> answer;
  answer.set_value(std::move(none));
  return answer.get_future();
}

void ClusterThread::take_waits(std::span<const std::uint8_t> datagram) {
  const std::lock_guard held(mutex_);
  peer_waits_.take(datagram, now_().tai.middle());
}

cluster::QuietKinds ClusterThread::quiet_at(UpInstant now) const {
  unsigned kinds = 0;
  for (std::size_t kind = 0; kind < quiet_until_.size(); ++kind) {
    if (now <= quiet_until_[kind].load()) kinds |= 1U << kind;
  }
  return static_cast<cluster::QuietKinds>(kinds);
}

void ClusterThread::share_waits(const cluster::WaitList& own) {
  const std::lock_guard held(mutex_);
  own_waits_ = own;
  commands_.emplace_back([this, own] {
    for (const auto& [id, peer] : node().member().peers()) {
      for (auto& datagram : cluster::write(own, node().member().self().id, id, now_()))
        node().send(id, std::move(datagram));
    }
  });
}

cluster::WaitList ClusterThread::waits() const {
  const std::lock_guard held(mutex_);
  cluster::WaitList all = peer_waits_.all(now_().tai.middle());
  all.insert(all.end(), own_waits_.begin(), own_waits_.end());
  return all;
}

bool ClusterThread::move(std::uint16_t first_slot, std::uint16_t last_slot, cluster::NodeId to) {
  const std::lock_guard held(mutex_);
  const bool known = std::any_of(report_.nodes.begin(), report_.nodes.end(),
                                 [to](const auto& line) { return line.record.id == to; });
  if (!known) return false;
  commands_.emplace_back([this, first_slot, last_slot, to] {
    for (std::uint32_t slot = first_slot; slot <= last_slot; ++slot)
      node().move(static_cast<std::uint16_t>(slot), to);
  });
  bell_.ring();
  return true;
}

}  // namespace driftlock
