#include "src/cluster/kept/kept_copies.hpp"

#include <algorithm>

#include "src/cluster/kept/kept_record.hpp"

namespace driftlock::cluster {
namespace {

constexpr Nanoseconds kPagePauseNs = 10 * kMillisecond;
constexpr Nanoseconds kPageRepeatedNs = kSecond;

}  // namespace

std::optional<CoordinatorRequest> KeptCopies::step(Nanoseconds now_ns) {
  const Nanoseconds pause_ns = awaits_page_ ? kPageRepeatedNs : kPagePauseNs;
  if (!read_up_to_ || now_ns < saturating_add(asked_ns_, pause_ns)) return std::nullopt;
  asked_ns_ = now_ns;
  awaits_page_ = true;
  CoordinatorRequest request;
  request.id = ++last_id_;
  request.then = {keys_.kept()};
  request.page_keys = page_keys_;
  if (!read_up_to_->empty()) request.read_after[keys_.kept()] = *read_up_to_;
  return request;
}

void KeptCopies::answered(const CoordinatorAnswer& answer) {
  if (answer.id == 0) return take_events(answer);
  if (!answer.reached || answer.revision < revision_) return;
  revision_ = answer.revision;
  if (answer.id == last_id_ && awaits_page_) take_page(answer);
}

std::vector<std::string> KeptCopies::take() {
  std::vector<std::string> records;
  records.reserve(copies_.size());
  for (auto& [key, copy] : copies_) records.push_back(std::move(copy.record));
  copies_.clear();
  revision_ = 0;
  if (pass_ != 0) begin_pass();
  return records;
}

void KeptCopies::begin_pass() {
  ++pass_;
  read_up_to_.emplace();
  deleted_.clear();
  awaits_page_ = false;
}

void KeptCopies::take_events(const CoordinatorAnswer& answer) {
  if (answer.begins_watch) begin_pass();
  for (const KeyValue& pair : answer.read) note(pair);
  if (std::ranges::contains(answer.deleted, keys_.map())) {
    revision_ = INT64_MAX;  // somebody has deleted all keys, so no page counts before take()
    return;
  }
  for (const std::string& key : answer.deleted) {
    copies_.erase(key);
    if (read_up_to_) deleted_.insert(key);
  }
}

void KeptCopies::take_page(const CoordinatorAnswer& answer) {
  awaits_page_ = false;
  for (const KeyValue& pair : answer.read) {
    if (!deleted_.contains(pair.key)) note(pair);
  }
  if (answer.read.size() == page_keys_) {
    read_up_to_ = answer.read.back().key;
    return;
  }
  std::erase_if(copies_, [this](const auto& each) { return each.second.pass != pass_; });
  read_up_to_.reset();
  deleted_.clear();
}

// Other records only matter while their holder's node knows that holder.
void KeptCopies::note(const KeyValue& pair) {
  if (!pair.key.starts_with(keys_.kept())) return;
  const Result<StoredHold> hold = decode_stored_hold(pair.value);
  if (!hold.ok()) return;
  Copy& copy = copies_[pair.key];
  copy.pass = pass_;
  if (pair.mod_revision < copy.revision) return;
  copy = {pair.value, pair.mod_revision, pass_};
  if (hold->until_ns == 0) copies_.erase(pair.key);
}

}  // namespace driftlock::cluster
