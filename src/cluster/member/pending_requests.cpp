#include "src/cluster/member/pending_requests.hpp"

#include <algorithm>

namespace driftlock::cluster {
namespace {

bool changes_map(Purpose purpose) {
  return purpose == Purpose::kTakeOver || purpose == Purpose::kMove || purpose == Purpose::kKeep ||
         purpose == Purpose::kYield;
}

}  // namespace

bool has_gone_back(const PendingRequest& asked, const CoordinatorAnswer& answer) {
  if (answer.revision < asked.revision) return true;
  return std::any_of(asked.known.begin(), asked.known.end(), [&](const auto& known) {
    const auto found = std::find_if(answer.read.begin(), answer.read.end(),
                                    [&](const KeyValue& pair) { return pair.key == known.key; });
    if (found != answer.read.end()) return found->mod_revision < known.mod_revision;
    // A missing map proves a restore. A missing record may just have been removed.
    return &known == &asked.known.front() && known.mod_revision != 0 &&
           std::find(answer.read_names.begin(), answer.read_names.end(), known.key) !=
               answer.read_names.end();
  });
}

void PendingRequests::sent(const CoordinatorRequest& request) {
  const auto found = waiting_.find(request.id);
  if (found != waiting_.end()) found->second.expected = request.expected;
}

std::optional<PendingRequest> PendingRequests::answered(const CoordinatorAnswer& answer) {
  const auto found = waiting_.find(answer.id);
  if (found == waiting_.end()) return std::nullopt;
  PendingRequest request = std::move(found->second);
  waiting_.erase(found);
  if (!answer.reached && request.purpose != Purpose::kRead) {
    // Identical unanswered requests are stored once.
    const Lost lost{request.purpose, request.gone, request.expected};
    if (std::find(lost_.begin(), lost_.end(), lost) == lost_.end()) lost_.push_back(lost);
  }
  return request;
}

void PendingRequests::settle(const std::function<std::int64_t(const std::string&)>& known) {
  std::erase_if(lost_, [&known](const Lost& lost) {
    return std::any_of(lost.expected.begin(), lost.expected.end(), [&known](const auto& expected) {
      return known(expected.key) != expected.mod_revision;
    });
  });
}

void PendingRequests::follow_step(Nanoseconds error_ns) {
  for (auto& [id, request] : waiting_) {
    request.begun_earliest_ns = saturating_add(request.begun_earliest_ns, -error_ns);
    request.stands_until_ns = saturating_add(request.stands_until_ns, -error_ns);
  }
}

void PendingRequests::clear() {
  waiting_.clear();
  lost_.clear();
}

bool PendingRequests::waits_for(Purpose purpose) const {
  return std::any_of(waiting_.begin(), waiting_.end(),
                     [purpose](const auto& each) { return each.second.purpose == purpose; });
}

bool PendingRequests::waits_for_a_renewal(std::int64_t map_revision) const {
  return std::ranges::any_of(waiting_, [map_revision](const auto& each) {
    return each.second.purpose == Purpose::kRenew &&
           each.second.known.front().mod_revision == map_revision;
  });
}

Nanoseconds PendingRequests::longest_wait(const ClockReading& now) const {
  if (waiting_.empty()) return 0;
  const Nanoseconds begun_ns = waiting_.begin()->second.begun_latest_ns;
  return std::max<Nanoseconds>(0, saturating_add(now.tai.latest, -begun_ns));
}

bool PendingRequests::waits_for_a_map() const {
  return std::any_of(waiting_.begin(), waiting_.end(),
                     [](const auto& each) { return changes_map(each.second.purpose); });
}

bool PendingRequests::may_change_map() const {
  return waits_for_a_map() || std::any_of(lost_.begin(), lost_.end(), [](const Lost& lost) {
           return changes_map(lost.purpose);
         });
}

bool PendingRequests::may_take_from(NodeId node) const {
  return std::any_of(waiting_.begin(), waiting_.end(),
                     [node](const auto& each) { return each.second.gone == node; }) ||
         std::any_of(lost_.begin(), lost_.end(),
                     [node](const Lost& lost) { return lost.gone == node; });
}

}  // namespace driftlock::cluster
