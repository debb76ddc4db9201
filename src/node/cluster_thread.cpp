#include "src/node/cluster_thread.hpp"

#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>

#include "src/cluster/duties.hpp"
#include "src/node/cluster_tasks.hpp"
#include "src/node/log.hpp"

namespace driftlock {
namespace {

using cluster::Member;
using cluster::MemberPhase;

constexpr Nanoseconds kLongestWaitNs = 20 * kMillisecond;

}  // namespace

ClusterThread::~ClusterThread() {
  stop();
  close(waker_);
}

void ClusterThread::start() {
  thread_ = std::thread([this] {
    pthread_setname_np(pthread_self(), "cluster");
    run();
  });
  if (!parts_.options.cluster.standby) return;
  const auto news_told = [](const Lcore& each) { return each.engine->roster().news_told(); };
  doorbell_.emplace([this, news_told] { return sum_of(parts_.lcores, news_told); },
                    [this] { wake(); });
}

void ClusterThread::stop() {
  if (!thread_.joinable()) return;
  stopping_.store(true, std::memory_order_relaxed);
  wake();
  thread_.join();
  doorbell_.reset();
  set_serve_until(kLongAgo);
}

void ClusterThread::set_serve_until(Nanoseconds until_tai_ns) const {
  for (const auto& lcore : parts_.lcores) lcore->engine->set_serve_until(until_tai_ns);
}

void ClusterThread::ask_all(EngineTask& task) const {
  for (const auto& lcore : parts_.lcores) lcore->shard->ask(task);
}

void ClusterThread::wake() const {
  eventfd_write(waker_, 1);
}

void ClusterThread::run() {
  Nanoseconds end_ns = kNever;
  while (true) {
    turn();
    if (!stopping_.load(std::memory_order_relaxed)) continue;
    const Nanoseconds now_ns = parts_.now().tai.middle();
    if (end_ns == kNever) {
      end_ns = now_ns + parts_.options.cluster.drain_ms * kMillisecond;
      member_.drain(true);
    }
    if (member_.map().count_of(member_.self().id) == 0) member_.leave();
    const bool out =
        member_.phase() != MemberPhase::kMember && member_.phase() != MemberPhase::kLeaving;
    if (out || now_ns >= end_ns) return;
  }
}

void ClusterThread::turn() {
  take_commands();
  cluster::CoordinatorAnswer answer;
  while (etcd_.next(answer)) member_.answered(answer);
  listen();
  const ClockReading now = parts_.now();
  watch_clients(now);
  watch_clocks();
  member_.step(lease_end_wanted(parts_.lcores));
  apply(now);
  if (parts_.options.cluster.standby) stand_by(now);
  speak(now);
  if (asking()) ask_clients();
  if (sweeping()) sweep();
  publish(now);
  const Nanoseconds wake_ns =
      std::min({member_.wake_at(), roster_.wake_at(),
                now.state == ClockState::kLost ? kNever : sender_.wake_at()});
  const Nanoseconds until_ns = sweeping() || asking() ? 0 : wake_ns - parts_.now().tai.middle();
  const Nanoseconds left = std::clamp<Nanoseconds>(until_ns, 0, kLongestWaitNs);
  const std::array descriptors{peers_->descriptor(), waker_};
  etcd_.wait(descriptors, left);
  eventfd_t ignored = 0;
  static_cast<void>(eventfd_read(waker_, &ignored));
}

void ClusterThread::take_commands() {
  std::vector<std::function<void()>> commands;
  {
    const std::lock_guard held(mutex_);
    commands.swap(commands_);
  }
  for (const auto& command : commands) command();
}

// The clock is read for each datagram, once it is here: see Member.
void ClusterThread::listen() {
  std::array<std::uint8_t, wire::kDatagramBytesMax> buffer;
  Endpoint from;
  constexpr int kPerTurn = 1024;  // a flood must not keep the lease from being renewed
  for (int i = 0; i < kPerTurn; ++i) {
    const std::size_t bytes = peers_->receive(buffer, from);
    if (bytes == 0) return;
    take({buffer.data(), bytes}, from);
  }
}

void ClusterThread::take(std::span<std::uint8_t> datagram, const Endpoint& from) {
  const ClockReading now = parts_.now();
  const cluster::Arrival arrival = channel_.admit(datagram, now);
  ++arrivals_[static_cast<std::size_t>(arrival)];
  if (arrival == cluster::Arrival::kForged) return suspect_key(from, now);
  if (const auto message = cluster::message_for(member_, datagram, arrival)) {
    member_.received(*message);
    if (const auto news = member_.news_for(*message))
      peers_->send(from, channel_.protect(cluster::write(*news, now)));
    return;
  }
  if (arrival != cluster::Arrival::kFresh) return;
  if (const auto table = cluster::read_table_message(datagram, member_.self().id)) {
    member_.heard_of_map(table->map_version);
    sender_.received(*table, now);
    receiver_.received(*table, member_, now);
    return;
  }
  if (const auto receipt = cluster::read_roster_receipt(datagram, member_.self().id)) {
    return roster_.received(*receipt);
  }
  if (auto update = cluster::read_roster_update(datagram, member_.self().id)) {
    if (!parts_.options.cluster.standby) return;
    const auto receipt = standby_.received(*std::move(update));
    if (receipt) send(receipt->to, cluster::write(*receipt, now));
    return;
  }
  const std::lock_guard held(mutex_);
  peer_waits_.take(datagram, now.tai.middle());
}

// Of a node whose record does not say which keys it has, this is the only sign.
void ClusterThread::suspect_key(const Endpoint& from, const ClockReading& now) {
  for (const auto& [id, peer] : member_.peers()) {
    if (peer.record.peer_endpoint() != from || !is_due(suspected_at_ns_, 60 * kSecond, now) ||
        now.state == ClockState::kLost)
      continue;
    suspected_at_ns_ = now.tai.earliest;
    log_line(LogLevel::kWarning, "cluster: datagrams from node " + std::to_string(id) +
                                     " are not signed with a key of cluster.key_file");
  }
}

void ClusterThread::send(cluster::NodeId to, std::vector<std::uint8_t> datagram) {
  const auto peer = member_.peers().find(to);
  if (peer == member_.peers().end()) return;
  peers_->send(peer->second.record.peer_endpoint(), channel_.protect(std::move(datagram)));
}

// The slots stand still at the lcore by now.
void ClusterThread::give_holders(const ClockReading& now) {
  constexpr std::size_t kSpare = 1024;  // granted meanwhile
  const Lcore& lcore = lcore_of(member_.moving()->from.shard);
  HolderTask task(lcore.engine->gauges().holders.read() + kSpare);
  lcore.shard->ask(task);
  if (task.whole()) return sender_.give(task.take(), now);
  member_.transferred(member_.moving()->id, cluster::HandOver::kByReclaim);
}

// After the duties: what was taken in for slots that are served now is no longer to be forgotten.
void ClusterThread::hand_over(const ClockReading& now) {
  receiver_.look(member_, now);
  if (receiver_.has_work()) {
    ForgetTask forget;
    if (receiver_.must_forget()) ask_all(forget);
    TakeInTask task(receiver_.to_take());
    if (!receiver_.to_take().empty()) lcore_of(receiver_.to_shard()).shard->ask(task);
    if (const auto answer = receiver_.answer(task.taken(), member_))
      send(answer->to, cluster::write(*answer, now));
  }
  cluster::TableMessage message;
  while (sender_.next(message, now)) send(message.to, cluster::write(message, now));
  if (const auto end = sender_.take_end(now)) member_.transferred(end->first, end->second);
}

// Before a renewal leaves for etcd: a standby's copy is good only for a record that it was told of.
void ClusterThread::stand_by(const ClockReading& now) {
  for (const cluster::RosterUpdate& update : roster_.step(now)) {
    send(update.to, cluster::write(update, now));
  }
  for (cluster::Standby::Window& each : standby_.step(parts_.now())) {
    WindowTask task(each.window);
    lcore_of(each.lcore).shard->ask(task);
    ++windows_;
    log_line(LogLevel::kInfo, "cluster: slots of node " + std::to_string(each.former_owner) +
                                  " wait only for its " + std::to_string(each.sessions) +
                                  " sessions to reclaim");
  }
}

void ClusterThread::speak(const ClockReading& now) {
  cluster::CoordinatorRequest request;
  while (member_.next_request(request)) etcd_.begin(request);
  cluster::PeerMessage message;
  while (member_.next_message(message)) send(message.to, cluster::write(message, now));
  if (const std::string warning = etcd_.warning();
      warning != std::exchange(etcd_warning_, warning) && !warning.empty()) {
    log_line(LogLevel::kWarning, "cluster: " + warning);
  }
  cluster::Note note;
  while (member_.next_note(note)) {
    log_line(note.trouble ? LogLevel::kWarning : LogLevel::kInfo, "cluster: " + note.text);
  }
}

// Less before more: what is given up is given up before anything else is served for longer.
void ClusterThread::apply(const ClockReading& now) {
  cluster::MoveOrder order;
  if (!sender_.is_settling(member_, now) && member_.next_move(order))
    sender_.begin(order, member_, now);
  const std::optional<std::uint64_t> ready = sender_.take_ready(now);
  const bool moves = ready && member_.freeze(*ready);
  const bool ended = member_.phase() == MemberPhase::kOusted;
  const std::uint64_t move = member_.moving() != nullptr ? member_.moving()->id : 0;
  if (member_.map_changes() != told_map_ || move != told_move_ ||
      member_.peers().size() != told_nodes_ || ended != told_end_) {
    tell_lcores();
    told_end_ = ended;
    told_map_ = member_.map_changes();
    told_move_ = move;
    told_nodes_ = member_.peers().size();
  }
  parts_.epoch_seen(member_.highest_epoch(), member_.newest_version());
  // Every slot is another's once this node has ended its service: it sends its clients there, for
  // which they need sessions.
  const Nanoseconds sessions_until_ns =
      saturating_add(now.tai.latest, parts_.options.lease.term_max_ms * kMillisecond);
  const Nanoseconds horizon_ns = std::min(disk_horizon_ns_.load(std::memory_order_relaxed),
                                          ended ? sessions_until_ns : member_.horizon());
  for (const auto& lcore : parts_.lcores) lcore->engine->set_lease_horizon(horizon_ns);
  set_serve_until(ended ? sessions_until_ns : member_.serve_until());
  if (moves) give_holders(now);
  hand_over(now);
}

void ClusterThread::tell_lcores() {
  // A slot that comes back must not find what was left in it.
  while (sweeping()) sweep();
  for (std::size_t i = 0; i < parts_.lcores.size(); ++i) {
    auto duties = std::make_unique<Duties>();
    cluster::fill_duties(member_, *duties, static_cast<std::uint16_t>(i));
    DutyTask task(duties.get());
    parts_.lcores[i]->shard->ask(task);
    parts_.lcores[i]->duties = std::move(duties);
    swept_[i] = asked_[i] = 0;
  }
}

bool ClusterThread::asking() const {
  const std::uint32_t sessions_max = parts_.lcores.front()->engine->options().sessions.sessions_max;
  return *std::min_element(asked_.begin(), asked_.end()) < sessions_max;
}

bool ClusterThread::sweeping() const {
  const std::uint32_t locks_max = parts_.lcores.front()->engine->options().locks.locks_max;
  return *std::min_element(swept_.begin(), swept_.end()) < locks_max;
}

void ClusterThread::ask_clients() {
  for (std::size_t i = 0; i < asked_.size(); ++i) {
    AskTask task(asked_[i], kAskTurns);
    parts_.lcores[i]->shard->ask(task);
  }
}

void ClusterThread::sweep() {
  for (std::size_t i = 0; i < swept_.size(); ++i) {
    SweepTask task(swept_[i], kSweepTurns);
    parts_.lcores[i]->shard->ask(task);
  }
}

void ClusterThread::watch_clients(const ClockReading& now) {
  pass_reports_on(now.tai.middle());
  const bool reported = member_.take_yield_hint() && member_.map().count_of(member_.self().id) != 0;
  switch (reach_.turn({.now_ns = now.tai.middle(),
                       .received = sum_of(parts_.lcores, &FastPathCounters::datagrams_received),
                       .pushed = sum_of(parts_.lcores, &FastPathCounters::pushes_sent),
                       .reported = reported})) {
    case cluster::ClientReach::Step::kNone:
      break;
    case cluster::ClientReach::Step::kAskClients:
      std::ranges::fill(asked_, 0);
      break;
    case cluster::ClientReach::Step::kYield: {
      member_.yield();
      set_serve_until(kLongAgo);
      BarrierTask barrier;
      ask_all(barrier);
      return member_.yielded();
    }
    case cluster::ClientReach::Step::kReturn:
      return member_.end_yield();
  }
}

// Who is in the cluster gossips with this node; what the clocks say together binds its ownership.
void ClusterThread::watch_clocks() {
  if (parts_.gossip == nullptr) return;
  member_.judge_clock(parts_.gossip->take_over_allowed(), parts_.gossip->hand_over_wanted());
  parts_.gossip->tell_owned(member_.map().count_of(member_.self().id) != 0);
  PeerList gossips = cluster::gossiping_peers(member_);
  if (gossips == told_gossip_) return;
  parts_.gossip->set_peers(gossips);
  told_gossip_ = std::move(gossips);
}

void ClusterThread::pass_reports_on(Nanoseconds now_ns) {
  const std::uint64_t reports = sum_of(
      parts_.lcores, [](const Lcore& each) { return each.engine->unreachable().reports.read(); });
  if (reports == reports_ || now_ns - reported_at_ns_ <= 10 * kMillisecond) return;
  reports_ = reports;
  reported_at_ns_ = now_ns;
  for (const auto& lcore : parts_.lcores) {
    const std::uint64_t owner = lcore->engine->unreachable().owner.load(std::memory_order_relaxed);
    for (const auto& [id, peer] : member_.peers()) {
      if (cluster::serves_at(peer.record, owner)) member_.report_unreachable(id);
    }
  }
}

void ClusterThread::publish(const ClockReading& now) {
  const std::lock_guard held(mutex_);
  report_.self = member_.self().id;
  report_.serve_until_ns = member_.serve_until();
  report_.serving = now.tai.latest < report_.serve_until_ns;
  report_.horizon_ns = member_.horizon();
  report_.confirmed_at_ns = member_.confirmed_at();
  report_.etcd = etcd_.endpoint();
  report_.etcd_space = etcd_.space();
  report_.etcd_warning = etcd_warning_;
  report_.arrivals = arrivals_;
  if (report_.counters.put_backs != member_.counters().put_backs)
    report_.put_back_at_ns = now.tai.middle();
  report_.trouble = member_.trouble();
  report_.has_ended = member_.phase() == MemberPhase::kOusted;
  report_.has_yielded = reach_.has_yielded();
  report_.counters = member_.counters();
  report_.standbys = roster_.standbys();
  report_.busy_sessions = roster_.busy_sessions();
  report_.windows = windows_;
  if (std::exchange(published_map_, member_.map_changes()) != member_.map_changes())
    report_.map = member_.map();
  report_.nodes.clear();
  report_.nodes.push_back(
      {member_.self(), report_.map.count_of(member_.self().id), report_.serving});
  for (const auto& [id, peer] : member_.peers()) {
    report_.nodes.push_back(
        {peer.record, report_.map.count_of(id), cluster::seems_alive(peer, now),
         peer.lapsed || now.estimate_ns < saturating_add(peer.got_end_ns, kSecond)});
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
  commands_.emplace_back([this, draining] { member_.drain(draining); });
  wake();
}

void ClusterThread::remove(cluster::NodeId node) {
  const std::lock_guard held(mutex_);
  commands_.emplace_back([this, node] { member_.remove(node); });
  wake();
}

void ClusterThread::share_waits(const cluster::WaitList& own) {
  const std::lock_guard held(mutex_);
  own_waits_ = own;
  commands_.emplace_back([this, own] {
    for (const auto& [id, peer] : member_.peers()) {
      for (auto& datagram : cluster::write(own, member_.self().id, id, parts_.now()))
        send(id, std::move(datagram));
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
    const auto peer = member_.peers().find(to);
    const std::uint32_t lcores = peer == member_.peers().end() ? 1 : peer->second.record.shards;
    for (std::uint32_t slot = first_slot; slot <= last_slot; ++slot) {
      member_.want_move(static_cast<std::uint16_t>(slot),
                        {to, static_cast<std::uint16_t>(slot % lcores)});
    }
  });
  wake();
  return true;
}

}  // namespace driftlock
