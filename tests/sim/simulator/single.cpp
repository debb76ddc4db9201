#include "tests/sim/simulator/single.hpp"

#include <algorithm>
#include <functional>

namespace driftlock::sim {

SimSingle::SimSingle(Events& events, SimNode& node, Random random, bool keeps_memory)
    : keeps_memory_(keeps_memory),
      events_(events),
      node_(node),
      random_(random),
      thread_(events, node, Random(random_.next(), 1)) {
  node_.on_turn([this] {
    const std::uint64_t changes = node_.engine()->kept().changes();
    if (std::exchange(changes_seen_, changes) != changes)
      plan_turn(events_.now_ns() + random_.spread(kMicrosecond, 20 * kMillisecond));
  });
}

cluster::Uptime SimSingle::uptime() const {
  return {node_.machine().boot() + 1, node_.uptime().ns};
}

bool SimSingle::record_fallback(TaiInstant horizon, TaiInstant now) {
  return node_.machine().record_fallback(horizon, node_.uptime() + (horizon - now));
}

// The daemon's horizon thread writes it a moment later, and then once in a few seconds.
void SimSingle::remember(const cluster::Remembered& past) {
  const UpInstant now{uptime().up_ns};
  if (!past.has_joined || now < remembers_at_) return;
  remembers_at_ = now + Duration(3 * kSecond);
  thread_.after(node_.disk_stalls_for() + 20 * kMillisecond, [this, past] {
    if (!node_.disk_fails()) node_.remember(past);
  });
}

std::vector<FormerRoster> SimSingle::begin_roster() {
  std::vector<FormerRoster> rosters;
  if (auto roster = RosterCopy::read(std::exchange(roster_memory_, {}))) rosters.push_back(*roster);
  const auto room = static_cast<std::uint32_t>(loses_memory(0.05) ? random_.below(8) : 1000);
  roster_.emplace(RosterOwner{node_.epoch(), 1}, [this, room](std::size_t bytes) {
    if (bytes > RosterCopy::bytes_for(room)) return std::span<std::byte>();
    roster_memory_.resize(bytes);
    return std::span(roster_memory_);
  });
  return rosters;
}

void SimSingle::start() {
  node_.decide_start();
  std::vector<FormerRoster> rosters = begin_roster();
  if (loses_memory(0.03)) node_.machine().lose_fallback();
  node_.start(&*roster_);
  remembers_at_ = {};
  cluster::NodeRecord record;
  record.ipv4 = node_endpoint(0).ipv4;
  record.udp_port = node_endpoint(0).udp_port;
  record.incarnation = node_.epoch();
  cluster::SingleStart start = cluster::SingleStart::after(
      node_.started(), std::move(record),
      kept_file_.empty() ? cluster::KeptContent{}
                         : cluster::decode_kept_content(kept_file_).value(),
      std::move(rosters), Duration(2 * NodeTime::kLostNs));
  duties_.reset();
  changes_seen_ = 0;
  const cluster::EngineAccess lcore{node_.engine(), &node_.counters(), &duties_,
                                    std::bind_front(&SimSingle::run_on_lcore, this)};
  SingleHost& host = *this;
  single_.emplace(std::move(start), std::vector{lcore}, host);
  turn();
}

void SimSingle::crashed() {
  thread_.begin_life();
  single_.reset();
  if (writing_) write(random_.chance(0.5));
  // The process dies within a change of the roster.
  if (!roster_memory_.empty() && loses_memory(0.05))
    std::fill_n(roster_memory_.begin(), 4, std::byte{});
}

void SimSingle::reboot(bool has_ended_in_order) {
  events_.trace("node 1 reboots, and loses its memory");
  // The record of an orderly end says that no fallback horizon is in use.
  if (SimMachine& machine = node_.machine(); has_ended_in_order && !machine.uses_fallback()) {
    cluster::LifeRecord record = machine.record();
    record.has_ended = true;
    machine.store(std::move(record));
  }
  node_.reboot();
  roster_memory_.clear();
}

void SimSingle::run_on_lcore(EngineTask& task) {
  node_.follow_clock();
  while (!task.run(*node_.engine(), node_.read())) {
  }
  node_.wake();
}

void SimSingle::plan_turn(Nanoseconds when_ns) {
  if (when_ns >= next_turn_ns_) return;
  next_turn_ns_ = when_ns;
  thread_.after(when_ns - events_.now_ns(), [this, when_ns] {
    if (when_ns == next_turn_ns_) turn();
  });
}

void SimSingle::turn() {
  next_turn_ns_ = kNever;
  if (auto write = single_->turn()) {
    writing_ = std::move(write);
    thread_.after(node_.disk_stalls_for() + random_.spread(100 * kMicrosecond, 300 * kMillisecond),
                  [this] { finish(); });
  }
  node_.expect_horizon(single_->fallback().ns);
  plan_turn(events_.now_ns() + std::max(single_->wait().count(), 50 * kMicrosecond));
}

// An append that is not finished leaves half of its batch behind.
void SimSingle::write(bool is_finished) {
  const cluster::KeptWrite what = *std::exchange(writing_, std::nullopt);
  if (what.is_whole() && !is_finished) return;
  kept_file_.resize(what.offset);
  kept_file_ += what.batch.substr(0, what.batch.size() / (is_finished ? 1 : 2));
  if (is_finished) kept_file_.replace(0, what.head.size(), what.head);
}

// A write that reports a failure may have reached the disk all the same.
void SimSingle::finish() {
  const bool is_on_disk = !node_.disk_fails() && random_.chance(0.95);
  write(is_on_disk || random_.chance(0.2));
  single_->written(is_on_disk);
  turn();
}

}  // namespace driftlock::sim
