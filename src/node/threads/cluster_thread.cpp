#include "src/node/threads/cluster_thread.hpp"

#include <pthread.h>

#include <algorithm>
#include <array>

#include "src/node/log/background_log.hpp"
#include "src/node/log/log.hpp"

namespace driftlock {

ClusterThread::~ClusterThread() {
  stop();
}

void ClusterThread::start() {
  thread_ = std::thread([this] {
    pthread_setname_np(pthread_self(), "cluster");
    BackgroundLog background_log;
    run();
  });
}

void ClusterThread::stop() {
  if (!thread_.joinable()) return;
  post([this] { node_.stop(); });
  thread_.join();
  desk_.stop();
  for (const auto& lcore : parts_.lcores) lcore->engine->set_serve_until(kLongAgo);
}

void ClusterThread::post(std::function<void()> command) {
  const std::lock_guard held(mutex_);
  commands_.push_back(std::move(command));
  wake();
}

void ClusterThread::run() {
  while (true) {
    const std::uint64_t news_seen = news();
    take_commands();
    take_answers();
    listen();
    while (node_.step()) {
    }
    for (const cluster::InquiryPart& part : desk_.turn()) {
      node_.send(part.peer, cluster::write(part, node_.member().self().id, now()),
                 part.is_answer ? unbound_at_[part.peer] : std::nullopt);
    }
    if (const std::string warning = etcd_.warning();
        warning != std::exchange(etcd_warning_, warning) && !warning.empty()) {
      log({warning, true});
    }
    publish();
    write_log();
    if (node_.has_stopped()) return;
    sleep(news_seen);
  }
}

std::uint64_t ClusterThread::news() const {
  return sum_of(parts_.lcores, [](const Lcore& each) { return news_of(*each.engine); });
}

void ClusterThread::sleep(std::uint64_t news_seen) {
  const std::array descriptors{parts_.socket.descriptor(), parts_.bell.descriptor()};
  const Nanoseconds nap_max_ns = parts_.options.port.kind == "dpdk" ? kNewsIntervalNs : kNever;
  const Nanoseconds until_ns = uptime() + node_.wait_ns();
  while (!etcd_.wait(descriptors, std::min(nap_max_ns, until_ns - uptime()))) {
    if (news() != news_seen || uptime() >= until_ns) return;
  }
  parts_.bell.reset();
}

void ClusterThread::take_commands() {
  std::vector<std::function<void()>> commands;
  {
    const std::lock_guard held(mutex_);
    commands.swap(commands_);
  }
  for (const auto& command : commands) command();
}

void ClusterThread::take_answers() {
  for (cluster::CoordinatorAnswer answer; etcd_.next(answer);) {
    if (auto errand = errands_.extract(answer.id); !errand.empty()) {
      errand.mapped().set_value(answer);
    } else {
      node_.answered(answer);
    }
  }
}

void ClusterThread::listen() {
  std::array<std::uint8_t, wire::kDatagramBytesMax> buffer;
  constexpr int kPerTurn = 1024;  // a flood must not keep the lease from being renewed
  for (int i = 0; i < kPerTurn; ++i) {
    const auto [length, ticks, stamp, from] = parts_.socket.receive(buffer);
    const std::span datagram(buffer.data(), length);
    if (datagram.empty()) return;
    if (parts_.gossip.deliver(datagram, ticks)) continue;
    const cluster::Arrival arrival = node_.received(datagram, from);
    ++arrivals_[static_cast<std::size_t>(arrival)];
    if (arrival == cluster::Arrival::kForged) suspect_key(from);
    const bool is_bound = arrival == cluster::Arrival::kFresh;
    if (!is_bound && arrival != cluster::Arrival::kUnbound) continue;
    if (const auto part = cluster::read_inquiry_part(datagram, node_.member().self().id))
      take_inquiry(*part, is_bound, from);
    if (!is_bound) continue;
    const std::lock_guard held(mutex_);
    peer_waits_.take(datagram, now().tai.middle());
  }
}

// A node that starts must learn the revoked keys, also from a node that cannot read its new record.
void ClusterThread::take_inquiry(const cluster::InquiryPart& part, bool is_bound,
                                 const Endpoint& from) {
  if (!is_bound && !PeerDesk::bears_replay(part)) return;
  if (!part.is_answer) unbound_at_[part.peer] = is_bound ? std::nullopt : std::optional(from);
  desk_.received(part);
}

// If a node's record does not say which keys it has, this is the only sign of a wrong one.
void ClusterThread::suspect_key(const Endpoint& from) {
  const ClockReading time = now();
  if (time.state == ClockState::kLost || !is_due(suspected_at_ns_, 60 * kSecond, time)) return;
  for (const auto& [id, peer] : node_.member().peers()) {
    if (peer.record.peer_endpoint() != from) continue;
    suspected_at_ns_ = time.tai.earliest;
    log({"datagrams from node " + std::to_string(id) +
             " are not signed with a key of cluster.key_file",
         true});
  }
}

Nanoseconds ClusterThread::uptime() const {
  timespec up{};
  clock_gettime(CLOCK_BOOTTIME, &up);
  return up.tv_sec * kSecond + up.tv_nsec;
}

void ClusterThread::send(const Endpoint& to, std::vector<std::uint8_t> datagram) {
  parts_.socket.send(datagram, to);
}

// Follows publish(), so that `status` and `doctor` know whatever the log says.
void ClusterThread::write_log() {
  for (const cluster::Note& note : std::exchange(unlogged_, {}))
    log_line(note.trouble ? LogLevel::kWarning : LogLevel::kInfo, "cluster: " + note.text);
}

cluster::ClusterHost::ClockVerdict ClusterThread::judge_clock(bool owns_slots) {
  parts_.gossip.tell_owned(owns_slots);
  return {parts_.gossip.take_over_allowed(), parts_.gossip.hand_over_wanted()};
}

void ClusterThread::gossip_with(const PeerList& peers) {
  parts_.gossip.set_peers(peers);
}

void ClusterThread::publish() {
  const cluster::Member& member = node_.member();
  const ClockReading time = member.now();
  const Nanoseconds jumped_ns = member.time().jumped();  // the report has times of day
  const std::lock_guard held(mutex_);
  report_.self = member.self().id;
  report_.serve_until_ns = after_setting(member.serve_until(), jumped_ns);
  report_.serving = time.tai.latest < member.serve_until();
  report_.etcd = etcd_.endpoint();
  report_.etcd_space = etcd_.space();
  report_.etcd_warning = etcd_warning_;
  report_.etcd_round_trip_ns = member.requests().round_trip();
  report_.etcd_members = etcd_.members();
  report_.arrivals = arrivals_;
  if (report_.counters.put_backs != member.counters().put_backs)
    report_.put_back_at_ns = now().tai.middle();
  report_.trouble = member.trouble();
  report_.has_ended = member.phase() == cluster::MemberPhase::kOusted;
  report_.has_yielded = node_.has_yielded();
  report_.disk_is_behind = node_.disk_is_behind();
  report_.brings_kept = node_.kept_writer().has_brought();
  report_.lacks_room_for_kept = node_.kept_loader().lacks_room();
  report_.counters = member.counters();
  report_.standbys = node_.roster().standbys();
  report_.busy_sessions = node_.roster().busy_sessions();
  report_.windows = node_.windows();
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
         after_setting(peer.heard_at_ns, jumped_ns), peer.heard && peer.heard_at_ns == kLongAgo,
         !peer.asks_seldom});
  }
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
  commands_.emplace_back([this, draining] { node_.drain(draining); });
  wake();
}

void ClusterThread::stay_out(std::optional<cluster::Note> why) {
  post([this, why = std::move(why)] { node_.stay_out(why); });
}

void ClusterThread::hold_back(bool is_held_back) {
  post([this, is_held_back] { node_.hold_back(is_held_back); });
}

void ClusterThread::remove(cluster::NodeId node) {
  post([this, node] { node_.remove(node); });
}

void ClusterThread::set_keys(std::vector<SecretKey> between_nodes) {
  post([this, keys = std::move(between_nodes)] { node_.set_keys(keys); });
}

std::future<cluster::CoordinatorAnswer> ClusterThread::ask_etcd(
    cluster::CoordinatorRequest request) {
  const auto promise = std::make_shared<std::promise<cluster::CoordinatorAnswer>>();
  std::future<cluster::CoordinatorAnswer> answer = promise->get_future();
  post([this, promise, request = std::move(request)]() mutable {
    request.id = --last_errand_;
    errands_.emplace(request.id, std::move(*promise));
    etcd_.begin(request);
  });
  return answer;
}

void ClusterThread::share_waits(const cluster::WaitList& own) {
  const std::lock_guard held(mutex_);
  own_waits_ = own;
  commands_.emplace_back([this, own] {
    for (const auto& [id, peer] : node_.member().peers()) {
      for (auto& datagram : cluster::write(own, node_.member().self().id, id, now()))
        node_.send(id, std::move(datagram));
    }
  });
}

cluster::WaitList ClusterThread::waits() const {
  const std::lock_guard held(mutex_);
  cluster::WaitList all = peer_waits_.all(parts_.now().tai.middle());
  all.insert(all.end(), own_waits_.begin(), own_waits_.end());
  return all;
}

bool ClusterThread::move(std::uint16_t first_slot, std::uint16_t last_slot, cluster::NodeId to) {
  const std::lock_guard held(mutex_);
  const bool known = std::any_of(report_.nodes.begin(), report_.nodes.end(),
                                 [to](const auto& node) { return node.record.id == to; });
  if (!known) return false;
  commands_.emplace_back([this, first_slot, last_slot, to] {
    for (std::uint32_t slot = first_slot; slot <= last_slot; ++slot)
      node_.move(static_cast<std::uint16_t>(slot), to);
  });
  wake();
  return true;
}

}  // namespace driftlock
