#include "src/cluster/single/local_store.hpp"

#include <algorithm>
#include <utility>

#include "src/cluster/kept/kept_record.hpp"

namespace driftlock::cluster {
namespace {

constexpr std::uint64_t kOutdatedBytesMin = 1 << 16;  // that are worth writing the whole file
constexpr int kSlowestUptime = 1000;                  // the uptime may run slow by 1 part in 1,000
constexpr std::size_t kLoadedAtOnce = 4096;
// A reboot prolongs each lock by the file's age, so the file is kept young.
constexpr Duration kRewrittenAfter{60 * kSecond};

// Errs towards a later end. In another boot no time has certainly passed, since even the uptime may
// be that of a machine that ran before.
Duration steps_since(const KeptContent& file, const ClockNow& now, const Uptime& uptime) {
  if (uptime.boot == 0 || file.written.boot == 0) return {};
  const Duration by_clock = now.tai(now.latest()) - TaiInstant{file.written_tai_ns};
  if (uptime.boot != file.written.boot) return std::max(by_clock, Duration::zero());
  const Duration passed = UpInstant{uptime.up_ns} - UpInstant{file.written.up_ns};
  return by_clock - (passed - passed / kSlowestUptime);
}

StoredHold later_by(const std::string& record, Duration by) {
  StoredHold hold = decode_stored_hold(record).value();
  if (hold.until_ns != 0)
    hold.until_ns = std::max<Nanoseconds>(1, saturating_add(hold.until_ns, by.count()));
  return hold;
}

}  // namespace

void LocalStore::put(const std::string& key, std::string value) {
  KeyValue& pair = pairs_[key];
  if (is_kept(key)) kept_bytes_ += value.size() - pair.value.size();
  pair = {key, std::move(value), revision_};
}

void LocalStore::erase(const std::string& key) {
  const auto found = pairs_.extract(key);
  if (found.empty() || !is_kept(key)) return;
  kept_bytes_ -= found.mapped().value.size();
  changes_.push_back(deletion_of(decode_stored_hold(found.mapped().value)->token));
}

// Skipped epochs must not look like a gap. Half a gap stays, so the engine stores the record anew.
void LocalStore::load(KeptContent file, const ClockNow& now, const Uptime& uptime,
                      std::uint32_t epochs_skipped) {
  DRIFTLOCK_ASSERT(revision_ == 1);
  file_to_steady_ = steps_since(file, now, uptime) - now.steps();
  epochs_added_ = epochs_skipped - std::min(epochs_skipped, kEpochGapMin / 2);
  unloaded_ = std::move(file.records);
}

void LocalStore::load_more() {
  for (std::size_t i = 0; i < kLoadedAtOnce && is_loading(); ++i, unloaded_.pop_back()) {
    StoredHold hold = later_by(unloaded_.back(), file_to_steady_);
    hold.highest_epoch += epochs_added_;
    put(keys_.kept(slot_of(hold.name()), hold.token), encode(hold));
  }
  if (is_loading()) return;
  unloaded_.shrink_to_fit();
  for (const CoordinatorRequest& request : std::exchange(postponed_, {})) begin(request);
}

bool LocalStore::concerns_kept(const CoordinatorRequest& request) const {
  const auto kept = [this](const std::string& key) { return is_kept(key); };
  return std::ranges::any_of(request.then, kept) || std::ranges::any_of(request.deletes, kept) ||
         std::ranges::any_of(request.puts, kept, &KeyValue::key);
}

void LocalStore::begin(const CoordinatorRequest& request) {
  if (is_loading() && concerns_kept(request)) return postponed_.push_back(request);
  CoordinatorAnswer answer;
  answer.id = request.id;
  answer.reached = true;
  answer.succeeded = std::ranges::all_of(request.expected, [this](const auto& expected) {
    const auto found = pairs_.find(expected.key);
    return (found == pairs_.end() ? 0 : found->second.mod_revision) == expected.mod_revision;
  });
  bool needs_file = false;
  if (answer.succeeded) {
    if (!request.puts.empty() || !request.deletes.empty()) ++revision_;
    for (const KeyValue& pair : request.puts) {
      put(pair.key, pair.value);
      if (is_kept(pair.key)) changes_.push_back(pair.value);
      needs_file = needs_file || is_kept(pair.key);
    }
    // After a failed write, the file may have a record that the memory lacks.
    for (const std::string& key : request.deletes) {
      erase(key);
      needs_file = needs_file || is_kept(key);
    }
  }
  read(request, answer);
  if (needs_file) return unwritten_.push_back(std::move(answer));
  answers_.push_back(std::move(answer));
}

void LocalStore::read(const CoordinatorRequest& request, CoordinatorAnswer& answer) const {
  answer.revision = revision_;
  answer.read_names = answer.succeeded ? request.then : request.otherwise;
  for (const std::string& name : answer.read_names) {
    std::uint32_t count = 0;
    for (auto each = pairs_.lower_bound(request.first_key_of(name)); each != pairs_.end(); ++each) {
      if (name.ends_with('/') ? !each->first.starts_with(name) : each->first != name) break;
      answer.read.push_back(each->second);
      if (++count == request.page_keys) break;
    }
  }
}

bool LocalStore::next(CoordinatorAnswer& answer) {
  if (answers_.empty()) return false;
  answer = std::move(answers_.front());
  answers_.pop_front();
  return true;
}

bool LocalStore::file_is_outdated(const ClockNow& now, const Uptime& uptime) const {
  return now.steps() != file_steps_ || UpInstant{uptime.up_ns} > written_at_ + kRewrittenAfter;
}

std::optional<KeptWrite> LocalStore::next_write(const ClockNow& now, const Uptime& uptime) {
  if (is_loading()) return std::nullopt;
  const bool is_outdated = file_is_outdated(now, uptime);
  if (writing_ || (unwritten_.empty() && (kept_bytes_ == 0 || !is_outdated))) return std::nullopt;
  writing_ = std::exchange(unwritten_, {});
  KeptContent batch{now.tai(now.earliest()).ns, uptime, std::exchange(changes_, {})};
  if (written_at_ == UpInstant::long_ago() || now.steps() != file_steps_ ||
      batches_.bytes() > 2 * kept_bytes_ + kOutdatedBytesMin) {
    batches_ = {};
    batch.records.clear();
    for (auto each = pairs_.lower_bound(kept_prefix_); each != pairs_.end() && is_kept(each->first);
         ++each)
      batch.records.push_back(each->second.value);
  }
  for (std::string& record : batch.records) {
    if (now.steps() != Duration::zero() && record.size() != deletion_of(0).size())
      record = encode(later_by(record, now.steps()));
  }
  file_steps_ = now.steps();
  written_at_ = {uptime.up_ns};
  return batches_.append(batch);
}

void LocalStore::written(bool is_on_disk) {
  DRIFTLOCK_ASSERT(writing_.has_value());
  if (!is_on_disk) written_at_ = UpInstant::long_ago();
  for (CoordinatorAnswer& answer : *writing_) {
    answer.reached = is_on_disk;
    answers_.push_back(std::move(answer));
  }
  writing_.reset();
}

}  // namespace driftlock::cluster
