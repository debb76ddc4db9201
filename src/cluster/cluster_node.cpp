#include "src/cluster/cluster_node.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "src/cluster/duties.hpp"
#include "src/cluster/engine_tasks.hpp"

namespace driftlock::cluster {

ClusterNode::ClusterNode(const ClusterNodeOptions& options, const Incarnation& self,
                         std::vector<EngineAccess> lcores, ClusterHost& host)
    : drain_ns_(options.drain_ns),
      has_safeguards_(options.has_safeguards),
      host_(host),
      engines_(std::move(lcores), options.slicing),
      member_(
          options.member, self, [&host] { return host.now(); }, [&host] { return host.uptime(); }),
      message_times_(member_.time(), self.identity.start),
      channel_(member_, options.keys, options.encrypts),
      reach_(options.silence_ns),
      disk_(options.member.term_default_ns),
      sender_(Duration(options.member.term_default_ns)),
      roster_(member_, engines_.rosters()),
      standby_(member_, &roster_),
      kept_copies_({options.member.prefix}, options.slicing.kept_page),
      kept_writer_(member_, engines_, kept_copies_, options.store, options.kept_alone,
                   options.kept_at_stop),
      kept_loader_(member_, engines_, kept_writer_, options.slicing.kept_page) {
  set_serve_until(kLongAgo);
  engines_.set_lease_horizon(kLongAgo);
}

void ClusterNode::answered(const CoordinatorAnswer& answer) {
  if (lcore_of(0).engine->options().has_peers) kept_copies_.answered(answer);
  if ((answer.id & KeptCopies::kIdBit) != 0) return;
  if ((answer.id & KeptWriter::kIdBit) != 0) return kept_writer_.answered(answer, member_.now());
  if ((answer.id & KeptLoader::kIdBit) != 0) return kept_loader_.answered(answer, member_.now());
  if (answer.id == 0) kept_loader_.answered(answer, now_);
  member_.answered(answer);
  was_answered_ = true;
}

Arrival ClusterNode::received(std::span<std::uint8_t> datagram, const Endpoint& from) {
  const ClockReading now = member_.now();
  const SteadyTime& time = member_.time();
  const Arrival arrival =
      channel_.admit(datagram, later_by(now, time.jumped() - time.recent().ahead_ns));
  if (!time.has_begun()) return arrival;  // its deadlines cannot be dated
  if (const auto message = message_for(member_, datagram, arrival)) {
    if (auto stamp = stamp_of(message->from, datagram)) {
      stamp->is_after_step = message->clock_was_set;
      member_.compare_clock(*stamp);
    }
    kept_loader_.heard(*message);
    kept_writer_.heard(*message);
    member_.received(message_times_.as_read(*message, shift_in(datagram, time)));
    if (const auto news = member_.promises().news_for(*message))
      host_.send(from, channel_.protect(dated(*news)));
  } else if (arrival == Arrival::kFresh) {
    route(datagram, now);
  }
  return arrival;
}

void ClusterNode::route(std::span<const std::uint8_t> datagram, const ClockReading& now) {
  const NodeId self = member_.self().id;
  const Nanoseconds shift_ns = shift_in(datagram, member_.time());
  if (const auto table = read_table_message(datagram, self)) {
    member_.requests().heard_of_map(table->map_version);
    sender_.received(*table, now);  // each of the two takes one direction
    receiver_.received(later_by(*table, shift_ns), member_, now);
    if (const auto busy = receiver_.put_off(*table, member_, now))
      send(busy->to, write(*busy, now));
  } else if (const auto receipt = read_roster_receipt(datagram, self)) {
    roster_.received(*receipt);
  } else if (auto update = read_roster_update(datagram, self)) {
    if (!lcore_of(0).engine->options().has_standby) return;
    const auto answer = standby_.received(later_by(*std::move(update), shift_ns));
    if (answer) send(answer->to, write(*answer, now));
  }
}

void ClusterNode::send(NodeId to, std::vector<std::uint8_t> datagram,
                       std::optional<Endpoint> address) {
  if (!address) address = member_.promises().address_of(to);
  if (address) host_.send(*address, channel_.protect(std::move(datagram)));
}

std::vector<std::uint32_t> fingerprints_of(const std::vector<SecretKey>& keys) {
  std::vector<std::uint32_t> prints;
  prints.reserve(keys.size());
  for (const SecretKey& key : keys) prints.push_back(static_cast<std::uint32_t>(fingerprint(key)));
  return prints;
}

void ClusterNode::set_keys(const std::vector<SecretKey>& keys) {
  channel_.set_keys(keys);
  member_.set_keys(fingerprints_of(keys));
}

void ClusterNode::move(std::uint16_t slot, NodeId to) {
  const auto peer = member_.peers().find(to);
  const bool is_known = peer != member_.peers().end();
  member_.giver().want_move(slot,
                            {to, is_known ? peer->second.record.lcore_of(slot) : std::uint16_t{0}});
}

bool ClusterNode::step() {
  static constexpr std::array kStages{&ClusterNode::decide,      &ClusterNode::tell_duties,
                                      &ClusterNode::tell_limits, &ClusterNode::hand_over,
                                      &ClusterNode::store_kept,  &ClusterNode::speak};
  (this->*kStages[stage_])();
  stage_ = (stage_ + 1) % kStages.size();
  return stage_ != 0;
}

Nanoseconds ClusterNode::wait_ns() const {
  if (engines_.has_work() || listed_move_ || kept_loader_.has_work()) return 0;
  const ClockReading now = member_.now();
  if (now.state == ClockState::kLost) return kLongestWaitNs;
  const Nanoseconds wake_ns = std::min({member_.wake_at(), roster_.wake_at(), sender_.wake_at()});
  return std::clamp<Nanoseconds>(saturating_add(wake_ns, -now.tai.middle()), 0, kLongestWaitNs);
}

void ClusterNode::decide() {
  now_ = member_.now();
  if (std::exchange(was_answered_, false)) follow_coordinator();
  member_.tenure().vouching().know_disk_horizon(host_.disk_horizon());
  const std::vector<std::uint64_t> reporters = member_.promises().take_reporters();
  if (has_safeguards_) {
    watch_clients(reporters);
    watch_disk();
    const ClusterHost::ClockVerdict verdict = host_.judge_clock(owns_slots_);
    member_.judge_clock(verdict.may_take_over, verdict.hands_over);
  }
  if (stops_) follow_stop();
  if (lcore_of(0).engine->options().has_standby) roster_.prepare_record(now_);
  member_.step(engines_.lease_end_wanted());
}

// Only the coordinator's answers change the map and the peers' records.
void ClusterNode::follow_coordinator() {
  owns_slots_ = member_.map().count_of(member_.self().id) != 0;
  PeerList gossips = gossiping_peers(member_);
  if (!has_safeguards_ || gossips == told_gossip_) return;
  host_.gossip_with(gossips);
  told_gossip_ = std::move(gossips);
}

void ClusterNode::watch_clients(std::span<const std::uint64_t> reporters) {
  pass_reports_on();
  const bool could_yield = owns_slots_ && !member_.requests().is_late(now_);
  ClientReach::Facts facts{.now_ns = now_.tai.middle(),
                           .reported = !reporters.empty() && could_yield};
  std::vector<ReportingHosts::Report> reports;
  reports.reserve(reporters.size());
  for (const std::uint64_t word : reporters) {
    const Reporter reporter{word};
    reports.push_back({reporter.host(), engines_.last_of(&EngineGauges::hearing, reporter),
                       engines_.last_of(&EngineGauges::arrivals, reporter)});
  }
  facts.credit = reporters_.judge(reports, reach_, facts.now_ns);
  for (const EngineAccess& lcore : engines_.all()) {
    facts.received += lcore.counters->datagrams_received.read();
    facts.pushed += lcore.counters->pushes_sent.read();
    facts.answers_arrived += lcore.engine->gauges().answers_arrived.read();
  }
  const ClientReach::Step step = reach_.turn(facts);
  if (step != ClientReach::Step::kNone) {
    for (const EngineAccess& lcore : engines_.all()) lcore.engine->set_reach_round(reach_.round());
  }
  if (step == ClientReach::Step::kAskClients) engines_.ask_clients();
  if (step == ClientReach::Step::kYield) member_.giver().want_yield();
  if (step == ClientReach::Step::kReturn) member_.giver().end_yield();
  if (!member_.giver().must_yield()) return;
  member_.giver().yield();
  set_serve_until(kLongAgo);
  TokensEndTask tokens;
  engines_.run_on_all(tokens);
  member_.note_tokens_given(tokens.end());
  member_.giver().yielded();
}

void ClusterNode::pass_reports_on() {
  constexpr Nanoseconds kEveryNs = 10 * kMillisecond;
  if (!is_due(reported_at_ns_, kEveryNs, now_)) return;
  reports_.resize(engines_.all().size());
  for (std::size_t i = 0; i < reports_.size(); ++i) {
    const Unreachable& last = engines_.all()[i].engine->unreachable();
    const std::uint64_t reports = last.reports.read();
    if (std::exchange(reports_[i], reports) == reports) continue;
    reported_at_ns_ = now_.tai.latest;
    const std::uint64_t owner = last.owner.load(std::memory_order_relaxed);
    const std::uint64_t reporter = last.reporter.load(std::memory_order_relaxed);
    for (const auto& [id, peer] : member_.peers()) {
      if (serves_at(peer.record, owner)) member_.promises().report_unreachable(id, reporter);
    }
  }
}

void ClusterNode::watch_disk() {
  const bool was_behind = disk_.is_behind();
  disk_.turn(host_.disk_horizon(), now_);
  if (disk_.is_behind() == was_behind) return;
  member_.giver().judge_disk(!was_behind);
  host_.log({was_behind ? "the disk of the state directory keeps up again: this node takes slots"
                        : kDiskIsBehindText,
             !was_behind});
}

void ClusterNode::follow_stop() {
  if (stops_by_ns_ == kNever) {
    stops_by_ns_ = saturating_add(host_.uptime(), drain_ns_);
    member_.giver().drain(true);
  }
  if (!owns_slots_) member_.leave();
  if (now_.state != ClockState::kLost && member_.requests().is_late(now_))
    member_.take_over().retire();
  const bool is_over = !member_.is_member() || host_.uptime() >= stops_by_ns_;
  if (!std::exchange(has_stopped_, is_over) && is_over && member_.is_member() &&
      !member_.peers().empty()) {
    host_.log(
        {"cluster.drain_ms is over, and this node has not left the cluster: the others treat it "
         "as crashed",
         true});
  }
}

// A slot that moved on before its kept locks are loaded would grant nothing at either node.
bool ClusterNode::loads_slots_of(const MoveOrder& order) const {
  const auto is_loading = [this](std::uint16_t slot) { return engines_.awaiting_kept()[slot]; };
  return member_.self().state == NodeState::kUp && !kept_loader_.lacks_room() &&
         std::ranges::any_of(order.slots, is_loading);
}

// A node whose disk is behind cannot extend leases, so its clients gain nothing by a pace.
void ClusterNode::begin_hand_over() {
  Moves& moves = member_.giver().moves();
  if (moves.stage() != MoveStage::kChosen || sender_.is_settling(member_, now_) ||
      loads_slots_of(moves.order()))
    return;
  if (!disk_.is_behind() && now_.state != ClockState::kLost) {
    const SteadyInstant now{now_.tai.middle()};
    if (sender_.pace().waits(now)) return;
    const MovePace::Size all{member_.map().count_of(member_.self().id),
                             engines_.sum(&EngineGauges::holders)};
    moves.limit_order(sender_.pace().slots_max(all, now));
  }
  if (MoveOrder order; member_.giver().next_move(order)) sender_.begin(order, member_, now_);
}

void ClusterNode::tell_duties() {
  begin_hand_over();
  const std::optional<std::uint64_t> ready = sender_.take_ready(now_);
  if (ready && member_.giver().freeze(*ready)) {
    listed_move_ = ready;
    listing_.reset();
  }
  const Told told{member_.view().map_changes(),
                  member_.moving() != nullptr ? member_.moving()->id : 0, member_.peers().size(),
                  member_.phase() == MemberPhase::kOusted};
  if (std::exchange(told_, told) != told)
    engines_.set_duties(member_, member_.map().has_kept || kept_writer_.has_brought() ||
                                     kept_loader_.awaits_peers());
  host_.remember({.epoch = member_.highest_epoch(),
                  .map_version = member_.view().newest_version(),
                  .tokens_end = member_.tokens().end_at({member_.time().arrival()}),
                  .has_joined = member_.is_member()},
                 member_.tenure().vouching().horizon_wanted());
}

// An ousted node owns nothing. It sends its clients to the other machine, for which they need
// sessions.
void ClusterNode::tell_limits() {
  const Nanoseconds sessions_until_ns =
      saturating_add(now_.tai.latest, lcore_of(0).engine->options().term_max_ns);
  engines_.set_lease_horizon(
      std::min(host_.disk_horizon(), told_.is_ousted ? sessions_until_ns : member_.horizon()));
  const bool has_peers = lcore_of(0).engine->options().has_peers;
  if (has_peers) engines_.set_service(member_.service().number());
  const Nanoseconds owned_ns = has_peers ? member_.serve_until() : kNever;
  const Nanoseconds serve_until_ns = is_held_back_ ? kLongAgo : owned_ns;
  set_serve_until(told_.is_ousted ? sessions_until_ns : serve_until_ns);
}

void ClusterNode::set_serve_until(Nanoseconds until_tai_ns) {
  engines_.set_serve_until(until_tai_ns, member_.tenure().lease().steps_followed());
}

// The slots stay frozen for as long as the move keeps its id.
void ClusterNode::list_holders() {
  const MoveOrder* const order = member_.moving();
  if (order != nullptr && order->id == listed_move_) {
    const std::uint16_t lcore = member_.self().lcore_of(order->from.shard);
    if (!listing_) {
      TokensEndTask tokens;
      lcore_of(lcore).run(tokens);
      member_.note_tokens_given(tokens.end());
      listing_ = engines_.list_holders(
          lcore, order->may_be_reclaimed ? order->slots : std::vector<std::uint16_t>());
    }
    lcore_of(lcore).run(*listing_);
    // After a lapse the slots may get new epochs, which frees holders that are not listed yet.
    const bool has_lapsed = member_.tenure().lease().lapsed();
    if (!listing_->is_done() && !has_lapsed) return;
    if (listing_->whole() && !has_lapsed) {
      now_ = member_.now();  // the receiver's time to answer begins after the scan
      sender_.give(listing_->take(), now_, listing_->of_one_session());
    } else {
      member_.giver().transferred(order->id, HandOver::kByReclaim);
    }
  }
  listed_move_.reset();
  listing_.reset();
}

// Runs after the duties are set, so that moving slots are frozen, and imported holders of newly
// served slots are kept.
void ClusterNode::hand_over() {
  if (listed_move_) list_holders();
  receiver_.look(member_, now_);
  if (receiver_.has_work()) {
    ForgetTask forget;
    if (receiver_.must_forget()) engines_.run_on_all(forget);
    TakeInTask task(receiver_.to_take());
    if (!receiver_.to_take().empty()) lcore_of(receiver_.to_shard()).run(task);
    if (auto answer = receiver_.answer(task.lacking(), member_)) {
      answer->reclaims = engines_.sum(&EngineGauges::reclaims);
      send(answer->to, write(*answer, now_));
    }
  }
  for (TableMessage message; sender_.next(message, now_);) send_dated(message);
  if (const auto end = sender_.take_end(now_)) member_.giver().transferred(end->first, end->second);
}

// Runs before a renewal is sent, because a standby's copy is valid only for a record that it was
// told of.
void ClusterNode::stand_by() {
  for (Standby::Window& each : standby_.step(member_.now())) {
    WindowTask task(each.window);
    lcore_of(each.lcore).run(task);
    ++windows_;
    host_.log({"slots of node " + std::to_string(each.former_owner) + " wait only for its " +
               std::to_string(each.sessions) + " sessions to reclaim"});
  }
  for (const RosterUpdate& update : roster_.step(now_)) send_dated(update);
}

void ClusterNode::store_kept() {
  if (const auto batch = kept_writer_.step(host_.store_room(), now_)) host_.ask_coordinator(*batch);
  for (const CoordinatorRequest& read : kept_loader_.step(member_.now()))
    host_.ask_coordinator(read);
  for (const Note& note : kept_loader_.take_notes()) host_.log(note);
  // The slots that wait for their records go first.
  if (!member_.is_member() || !member_.map().has_kept || engines_.awaiting_kept().any()) return;
  if (const auto page = kept_copies_.step(host_.uptime())) host_.ask_coordinator(*page);
}

void ClusterNode::speak() {
  if (lcore_of(0).engine->options().has_standby) stand_by();
  for (CoordinatorRequest request; member_.next_request(request);) host_.ask_coordinator(request);
  for (PeerMessage message; member_.next_message(message);) send(message.to, dated(message));
  message_times_.all_sent();
  for (Note note; member_.next_note(note);) host_.log(note);
  engines_.work();
}

}  // namespace driftlock::cluster
