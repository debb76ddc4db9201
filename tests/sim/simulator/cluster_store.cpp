#include "tests/sim/simulator/cluster_store.hpp"

#include <algorithm>

namespace driftlock::sim {

using cluster::CoordinatorAnswer;
using cluster::CoordinatorRequest;
using cluster::KeyValue;

SimStore::SimStore(Events& events, Random random, std::uint32_t nodes, SimTotals& totals)
    : events_(events),
      random_(random),
      totals_(totals),
      lives_(nodes),
      base_delay_ns_(random_.spread(200 * kMicrosecond, 20 * kMillisecond)),
      timeout_ns_(random_.spread(60 * kMillisecond, 500 * kMillisecond)) {}

void SimStore::begin(const Fault& fault) {
  faults_.push_back(fault);
  if (fault.kind == FaultKind::kStorePutBack) {
    const bool emptied = fault.size < 1.0 / 3;
    saved_.push_back({fault.from_ns, {}, 1});
    if (!emptied) saved_.back() = {fault.from_ns, keys_, revision_};
  }
}

// As the manual has it: nobody can serve any more by what the store said before it went away.
void SimStore::put_back(const Saved& saved) {
  ++history_;
  away_until_ns_ = std::max(away_until_ns_, events_.now_ns() + outage_ns_);
  keys_ = saved.keys;
  revision_ = saved.revision;
  events_.trace(saved.keys.empty() ? "the coordinator is emptied"
                                   : "the coordinator is put back to an earlier state");
}

void SimStore::end(const Fault& fault) {
  const auto saved = std::find_if(saved_.begin(), saved_.end(), [&fault](const Saved& each) {
    return fault.kind == FaultKind::kStorePutBack && each.from_ns == fault.from_ns;
  });
  if (saved != saved_.end()) {
    put_back(*saved);
    saved_.erase(saved);
  }
  std::erase_if(faults_, [&](const Fault& each) {
    return each.kind == fault.kind && each.from_ns == fault.from_ns && each.size == fault.size;
  });
}

bool SimStore::in_force(FaultKind kind, std::uint32_t node) const {
  return std::any_of(faults_.begin(), faults_.end(), [&](const Fault& fault) {
    return fault.kind == kind && (fault.node < 0 || static_cast<std::uint32_t>(fault.node) == node);
  });
}

bool SimStore::strikes(FaultKind kind, std::uint32_t node) {
  bool struck = false;
  for (const Fault& fault : faults_) {
    const bool meant = fault.node < 0 || static_cast<std::uint32_t>(fault.node) == node;
    if (fault.kind == kind && meant && random_.chance(fault.size)) struck = true;
  }
  if (struck) count(kind);
  return struck;
}

bool SimStore::cut(std::uint32_t node, bool back) {
  for (const Fault& fault : faults_) {
    if (fault.node >= 0 && static_cast<std::uint32_t>(fault.node) != node) continue;
    const bool both = fault.kind == FaultKind::kStoreCut || fault.kind == FaultKind::kNodeCut;
    if (!both && (fault.kind != FaultKind::kStoreOneWay || fault.way != back)) continue;
    count(fault.kind);
    return true;
  }
  return false;
}

Nanoseconds SimStore::way(std::uint32_t node) {
  Nanoseconds total = base_delay_ns_ / 4 + random_.exponential(base_delay_ns_ / 4);
  for (const Fault& fault : faults_) {
    const bool meant = fault.node < 0 || static_cast<std::uint32_t>(fault.node) == node;
    if (fault.kind != FaultKind::kStoreDelay || !meant) continue;
    total += random_.exponential(static_cast<Nanoseconds>(fault.size));
    count(fault.kind);
  }
  return total;
}

Nanoseconds SimStore::way_back(std::uint32_t node) {
  Nanoseconds slow_ns = 0;
  for (const Fault& fault : faults_) {
    if (fault.kind == FaultKind::kStoreSlow)
      slow_ns = std::max(slow_ns, static_cast<Nanoseconds>(fault.size));
  }
  return way(node) + slow_ns;
}

void SimStore::begin(std::uint32_t node, std::uint64_t life, const CoordinatorRequest& request) {
  const Asked asked{node, life, request, std::make_shared<bool>(false), history_};
  // Nobody knows at the node whether it was applied, or may still be.
  events_.after(std::max(timeout_ns_, patience_ns_),
                [this, node, life, id = request.id, is_over = asked.is_over] {
                  if (std::exchange(*is_over, true)) return;
                  CoordinatorAnswer answer;
                  answer.id = id;
                  answer.trouble = "no answer in time";
                  deliver_(node, life, answer);
                });
  send(asked);
  const auto copy = std::make_shared<Asked>(asked);
  for (Nanoseconds at_ns = timeout_ns_; at_ns < patience_ns_; at_ns += timeout_ns_) {
    events_.after(at_ns, [this, copy] {
      copy->history = history_;
      if (!*copy->is_over && lives_[copy->node] == copy->life) send(*copy);
    });
  }
}

void SimStore::send(const Asked& asked) {
  const std::uint32_t node = asked.node;
  const CoordinatorRequest& request = asked.request;
  const std::uint64_t number = ++last_number_;
  asked_[number] = asked;
  if (cut(node, false)) return;
  // Every other such fault holds up the large requests of all nodes, too: those with a map.
  const bool swap_held = !request.puts.empty() && request.puts.front().key.ends_with("/map") &&
                         std::ranges::any_of(faults_, [](const Fault& each) {
                           return each.kind == FaultKind::kStoreHeld && each.way;
                         });
  if (swap_held) {
    events_.after(timeout_ns_ + random_.between(kSecond, 3 * kSecond),
                  [this, number] { apply(number); });
    return swap_held_(node);
  }
  if (strikes(FaultKind::kStoreHeld, node)) {
    events_.after(timeout_ns_ + random_.spread(kMillisecond, 3 * kSecond),
                  [this, number] { apply(number); });
    return;
  }
  events_.after(way(node), [this, number] { arrive(number); });
  if (strikes(FaultKind::kStoreLate, node)) {  // a second way there, which takes longer
    events_.after(random_.spread(10 * kMillisecond, 3 * kSecond),
                  [this, number] { apply(number); });
  }
}

void SimStore::arrive(std::uint64_t number) {
  const auto found = asked_.find(number);
  if (found == asked_.end()) return;
  const Asked& asked = found->second;
  const bool down = in_force(FaultKind::kStoreDown, asked.node);
  const bool electing = in_force(FaultKind::kStoreElection, asked.node);
  if (!down && !electing) return apply(number);
  count(down ? FaultKind::kStoreDown : FaultKind::kStoreElection);
  // Proposed to a leader that is none any more: it may be in the log all the same.
  if (electing && random_.chance(0.5)) {
    events_.after(random_.spread(10 * kMillisecond, 2 * kSecond),
                  [this, number] { apply(number); });
  }
}

void SimStore::apply(std::uint64_t number) {
  const auto found = asked_.find(number);
  if (found == asked_.end()) return;
  const bool gone = found->second.history != history_ || events_.now_ns() < away_until_ns_;
  if (gone || in_force(FaultKind::kStoreDown, found->second.node)) return;
  const Asked asked = found->second;
  // Applied once; what else comes of it finds it gone.
  asked_.erase(found);
  const CoordinatorAnswer answer = answer_to(asked.request);
  const bool changed = !asked.request.puts.empty() || !asked.request.deletes.empty();
  if (answer.succeeded && changed) tell_watchers(asked.request, answer.revision);
  if (!*asked.is_over) reply(asked, answer);
}

void SimStore::reply(const Asked& asked, const CoordinatorAnswer& answer) {
  if (cut(asked.node, true) || strikes(FaultKind::kStoreLost, asked.node)) return;
  const Nanoseconds delay_ns = way_back(asked.node);
  const auto deliver = [this, node = asked.node, life = asked.life, answer] {
    deliver_(node, life, answer);
  };
  events_.after(delay_ns, [deliver, is_over = asked.is_over] {
    if (!std::exchange(*is_over, true)) deliver();
  });
  if (strikes(FaultKind::kStoreDouble, asked.node)) {
    events_.after(delay_ns + random_.spread(kMillisecond, kSecond), deliver);
  }
}

void SimStore::tell_watchers(const CoordinatorRequest& request, std::int64_t revision) {
  CoordinatorAnswer seen;
  seen.reached = seen.succeeded = true;
  seen.revision = revision;
  for (const KeyValue& put : request.puts) seen.read.push_back({put.key, put.value, revision});
  seen.deleted = request.deletes;
  for (std::uint32_t node = 0; node < lives_.size(); ++node) {
    if (cut(node, true) || strikes(FaultKind::kWatchLost, node)) continue;
    Nanoseconds delay_ns = way_back(node);
    if (strikes(FaultKind::kWatchLag, node)) {
      delay_ns += random_.spread(10 * kMillisecond, 3 * kSecond);
    }
    events_.after(delay_ns,
                  [this, node, life = lives_[node], seen] { deliver_(node, life, seen); });
  }
}

CoordinatorAnswer SimStore::answer_to(const CoordinatorRequest& request) {
  CoordinatorAnswer answer;
  answer.id = request.id;
  answer.reached = true;
  answer.succeeded =
      std::all_of(request.expected.begin(), request.expected.end(), [this](const auto& expected) {
        const auto found = keys_.find(expected.key);
        return (found == keys_.end() ? 0 : found->second.mod_revision) == expected.mod_revision;
      });
  if (answer.succeeded && (!request.puts.empty() || !request.deletes.empty())) {
    ++revision_;
    for (const KeyValue& put : request.puts) keys_[put.key] = {put.key, put.value, revision_};
    for (const std::string& key : request.deletes) keys_.erase(key);
  }
  answer.revision = revision_;
  answer.read_names = answer.succeeded ? request.then : request.otherwise;
  for (const std::string& name : answer.read_names) {
    std::size_t left = request.page_keys != 0 ? request.page_keys : keys_.size();
    for (auto each = keys_.lower_bound(request.first_key_of(name));
         each != keys_.end() && left != 0; ++each, --left) {
      if (name.back() == '/' ? !each->first.starts_with(name) : each->first != name) break;
      answer.read.push_back(each->second);
    }
  }
  return answer;
}

}  // namespace driftlock::sim
