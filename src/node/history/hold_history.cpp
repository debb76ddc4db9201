#include "src/node/history/hold_history.hpp"

#include <algorithm>
#include <chrono>

#include "src/cluster/records/bytes.hpp"
#include "src/node/history/hold_story.hpp"
#include "src/node/log/log.hpp"
#include "src/node/threads/repeat.hpp"
#include "src/wire/client_description.hpp"

namespace driftlock {
namespace {

constexpr std::chrono::milliseconds kCopyEvery{250};
constexpr std::size_t kPrefetchedEvents = 6;
constexpr std::size_t kCopiedAtOnce = 250;
constexpr std::uint8_t kWantsWaits = 1;  // ends a question for changes
constexpr std::size_t kStoredAtOnce = 1000;
constexpr std::ptrdiff_t kGoneBooksMax = 4;
constexpr std::chrono::milliseconds kWriteEvery{250};
// Beyond one batch for each write. They limit the processor time that the files take.
constexpr double kBatchesPerSecond = 4.0;
constexpr double kBatchesAtOnce = 200.0;
constexpr std::chrono::seconds kFilesAwaited{1};
constexpr Nanoseconds kWrittenAfterGoneNs = 2 * kSecond;  // the failover goes first

void log_failure(const HoldRecord& hold) {
  log_line(LogLevel::kInfo,
           hold.step == HoldStep::kFailed ? "a holder has failed" : "a holder has stepped down",
           {{"namespace", std::to_string(hold.namespace_id)},
            {"key", hold.key},
            {"who", ClientDescription::of(hold.owner->description).for_people()},
            {"cause", std::string(hold.cause())},
            {"successor", std::string(hold.successor())}});
}

}  // namespace

HoldHistory::HoldHistory(Setup setup)
    : setup_(std::move(setup)),
      journal_(setup_.directory, setup_.disk_bytes_max, setup_.node, setup_.start),
      own_(setup_.holds_max) {
  for (const auto& lcore : setup_.lcores) readers_.emplace_back(*lcore);
}

void HoldHistory::turn() {
  const std::lock_guard held(mutex_);
  read_trails();
  if (read_at_.earliest > saturating_add(lossy_since_ns_, kSecond)) end_vanished_holds();
}

void HoldHistory::start() {
  if (setup_.disk_bytes_max == 0) return reading_files_.set_value();
  writing_ = repeat("history-files", kWriteEvery, [this, has_read = false]() mutable {
    if (!std::exchange(has_read, true)) read_files();
    write_files(false);
    write_gone_peers(false);
  });
}

void HoldHistory::stop() {
  catch_up();
  if (!writing_.joinable()) return;
  writing_ = {};
  write_files(true);
  write_gone_peers(true);
}

void HoldHistory::read_files() {
  const HoldJournal::Content content = journal_.read();
  std::list<PeerBook> books;
  for (const HoldJournal::Written& written : content.incarnations) {
    if (!books.empty()) books.back().gone_ns = written.first_ns;
    PeerBook& each =
        books.emplace_back(written.excerpt.node, written.excerpt.start, setup_.holds_max);
    each.book.copy(written.excerpt);
    each.is_whole = written.has_ended;
  }
  std::list<PeerBook> of_peers;
  for (const HoldJournal::Written& written : journal_of_peer(0, 0).read().incarnations) {
    PeerBook& each =
        of_peers.emplace_back(written.excerpt.node, written.excerpt.start, setup_.holds_max);
    each.book.copy(written.excerpt);
    each.is_whole = written.has_ended;
  }
  const std::lock_guard held(mutex_);
  earlier_ = std::move(books);
  of_peers_ = std::move(of_peers);
  files_since_ns_ = content.since_ns;
  reading_files_.set_value();
}

// The disk may be slow, so no mutex is held while it is written.
void HoldHistory::write_files(bool is_last) {
  for (bool has_more = true; has_more;) {
    HoldExcerpt changes;
    {
      const std::lock_guard held(mutex_);
      changes = own_.changes_after(written_change_, kCopiedAtOnce);
      if (changes.known_until_ns == kLongAgo) return;
      const Nanoseconds steady_ns =
          std::chrono::steady_clock::now().time_since_epoch() / std::chrono::nanoseconds(1);
      if (changes.is_truncated &&
          !further_batches_.take(steady_ns, kBatchesPerSecond, kBatchesAtOnce)) {
        changes = {.last_change = own_.last_change(),
                   .known_until_ns = changes.known_until_ns,
                   .gaps = {},
                   .holds = {}};
        journal_.note_loss();
      }
      for (HoldRecord& hold : changes.holds) hold.owner = std::make_shared<HoldOwner>(*hold.owner);
    }
    written_change_ = changes.last_change;
    const std::string trouble = journal_.write(changes, is_last && !changes.is_truncated);
    if (std::exchange(disk_trouble_, trouble).empty() && !trouble.empty())
      log_line(LogLevel::kWarning, "the history is not written to the disk",
               {{"trouble", trouble}});
    has_more = changes.is_truncated;
  }
}

HoldJournal HoldHistory::journal_of_peer(std::uint16_t node, std::uint64_t start) const {
  return {setup_.directory + "/peers", setup_.disk_bytes_max / 2, node, start};
}

// A peer that has gone may never return with its files. Until then they are the stored copy.
void HoldHistory::write_gone_peers(bool is_last) {
  std::unique_lock held(mutex_);
  const Nanoseconds before_ns =
      is_last ? kNever : saturating_add(read_at_.earliest, -kWrittenAfterGoneNs);
  const auto is_due = [before_ns](const PeerBook& each) {
    return each.gone_ns < before_ns && !each.is_written;
  };
  for (auto copy = std::ranges::find_if(copies_, is_due); copy != copies_.end();
       copy = std::ranges::find_if(copies_, is_due)) {
    copy->is_written = true;
    if (copy->book.last_change() == 0) continue;
    HoldJournal journal = journal_of_peer(copy->node, copy->start);
    std::vector<HoldExcerpt> batches;
    do {
      batches.push_back(copy->book.changes_after(batches.empty() ? 0 : batches.back().last_change,
                                                 kStoredAtOnce));
      for (HoldRecord& hold : batches.back().holds)
        hold.owner = std::make_shared<HoldOwner>(*hold.owner);
    } while (batches.back().is_truncated);
    batches.back().gaps.push_back(
        {HistoryGap::Cause::kSilent, {batches.back().known_until_ns, copy->gone_ns}});
    held.unlock();
    for (const HoldExcerpt& batch : batches) journal.write(batch, !batch.is_truncated);
    held.lock();
  }
}

void HoldHistory::catch_up() {
  const std::lock_guard held(mutex_);
  read_trails();
}

std::uint64_t HoldHistory::last_change() {
  const std::lock_guard held(mutex_);
  read_trails();
  return own_.last_change();
}

void HoldHistory::read_trails() {
  const Nanoseconds before_ns = read_at_.earliest;
  if (const ClockReading now = setup_.now(); now.state != ClockState::kLost) {
    read_at_ = now.tai;
    if (complete_since_ns_ == kNever) complete_since_ns_ = now.tai.earliest;
  }
  own_.set_known_until(read_at_.earliest);
  for (TrailReader& reader : readers_) {
    const std::span events = reader.read();
    for (std::size_t i = 0; i < events.size(); ++i) {
      if (i + kPrefetchedEvents < events.size()) own_.prefetch(events[i + kPrefetchedEvents]);
      HoldRecord hold = reader.record(events[i]);
      for (const PeerBook& copy : copies_) {
        const HoldRecord* earlier =
            hold.step == HoldStep::kResumed ? copy.book.find(hold) : nullptr;
        if (earlier != nullptr) hold.inherit(*earlier);
      }
      if (events[i].step == HoldStep::kAfterSuspension) {
        if (const HoldRecord* const before = own_.find(hold)) hold.inherit(*before);
        ++hold.suspensions;
      }
      own_.note(hold);
      if (setup_.log && !is_failed_wait(hold.step)) setup_.log(hold);
      if (hold.step == HoldStep::kSteppedDown || hold.step == HoldStep::kFailed) log_failure(hold);
    }
    if (!reader.take_loss()) continue;
    const ClockReading now = setup_.now();
    own_.note_gap(HistoryGap::Cause::kOverload,
                  {before_ns, (now.state == ClockState::kLost ? read_at_ : now.tai).latest});
    lossy_since_ns_ = std::min(lossy_since_ns_, before_ns);
  }
}

// Ends the holds whose ends an lcore has dropped.
void HoldHistory::end_vanished_holds() {
  const Nanoseconds since_ns = std::exchange(lossy_since_ns_, kNever);
  std::vector<HoldRecord> vanished = own_.lasting();
  for (const TrailReader& reader : readers_) reader.remove_held(vanished);
  read_trails();  // some have ended just now
  for (HoldRecord& hold : vanished) {
    const HoldRecord* known = own_.find(hold);
    if (known == nullptr || is_end(known->step)) continue;
    hold.step = HoldStep::kUnknown;
    hold.ended = {std::max(since_ns, hold.began.earliest), read_at_.latest};
    own_.note(hold);
  }
}

bool HoldHistory::complete(HoldRecord& hold) const {
  const std::lock_guard held(mutex_);
  const HoldRecord* known = own_.find(hold);
  if (known == nullptr) return false;
  hold.inherit(*known);
  hold.owner = std::make_shared<HoldOwner>(*hold.owner);
  return true;
}

Nanoseconds HoldHistory::began_elsewhere(std::uint16_t namespace_id, std::string_view key,
                                         std::uint64_t token) const {
  HoldRecord hold;
  hold.namespace_id = namespace_id;
  hold.key = key;
  hold.token = token;
  const std::lock_guard held(mutex_);
  const HoldRecord* known = own_.find(hold);
  const bool has_moved = known != nullptr && instant_of(known->began) < known->arrived_ns;
  return has_moved ? instant_of(known->began) : kNever;
}

bool HoldHistory::has_read_files() const {
  return files_read_.wait_for(kFilesAwaited) == std::future_status::ready;
}

std::string HoldHistory::select(const HoldQuery& query, const std::vector<HoldRecord>& held) {
  const std::lock_guard guard(mutex_);
  read_trails();
  if (lossy_since_ns_ != kNever) end_vanished_holds();
  std::vector<HoldExcerpt> excerpts{own_.select(query)};
  HoldExcerpt& own = excerpts.front();
  own.node = setup_.node;
  own.start = setup_.start;
  own.gaps.push_back(
      {HistoryGap::Cause::kStart, {kLongAgo, std::min(files_since_ns_, complete_since_ns_)}});
  for (const HoldRecord& hold : held) {
    // A younger one may have become part of a run meanwhile.
    const bool is_old = hold.arrived_ns - instant_of(hold.began) >= HoldBook::kRunHoldNs;
    if (is_old && own_.find(hold) == nullptr && query.matches(hold)) own.holds.push_back(hold);
  }
  HoldQuery rest = query;
  const auto add = [&](const PeerBook& copy, Nanoseconds gone_ns) {
    HoldExcerpt& excerpt = excerpts.emplace_back(copy.book.select(rest));
    excerpt.node = copy.node;
    excerpt.start = copy.start;
    excerpt.is_copy = true;
    if (!copy.is_whole)
      excerpt.gaps.push_back({HistoryGap::Cause::kSilent, {excerpt.known_until_ns, gone_ns}});
    if (!excerpt.holds.empty()) trim_excerpts(excerpts, rest);
  };
  for (const PeerBook& copy : copies_) add(copy, copy.gone_ns);
  for (auto each = earlier_.rbegin(); each != earlier_.rend(); ++each)
    add(*each, std::min(each->gone_ns, complete_since_ns_));
  for (const PeerBook& each : of_peers_) add(each, complete_since_ns_);
  return encode(excerpts);
}

std::string HoldHistory::changes_for(const std::string& question) {
  cluster::Reader reader(question);
  const auto start = reader.get<std::uint64_t>();
  const auto change = reader.get<std::uint64_t>();
  const std::lock_guard held(mutex_);
  HoldExcerpt changes = own_.changes_after(start == setup_.start ? change : 0, kCopiedAtOnce);
  changes.start = setup_.start;
  if (reader.left() == 0)
    std::erase_if(changes.holds, [](const HoldRecord& each) { return is_failed_wait(each.step); });
  return encode({changes});
}

// Keeps a book for each incarnation of the other nodes, and returns what to ask them.
std::vector<PeerDesk::Errand> HoldHistory::follow_peers(const ClusterReport& report) {
  const std::lock_guard held(mutex_);
  // A node that is cut off itself cannot tell who is gone.
  for (PeerBook& copy : copies_) {
    if (report.serving) copy.gone_ns = std::min(copy.gone_ns, setup_.now().tai.latest);
  }
  std::vector<PeerDesk::Errand> errands;
  for (const ClusterReport::NodeLine& node : report.nodes) {
    if (node.record.id == report.self || (!node.alive && node.slots == 0)) continue;
    auto copy = std::ranges::find_if(copies_, [&node](const PeerBook& each) {
      return each.node == node.record.id && each.start == node.record.start;
    });
    if (copy == copies_.end())
      copy = copies_.emplace(copies_.end(), node.record.id, node.record.start, setup_.holds_max);
    copy->gone_ns = kNever;
    copy->is_written = false;
    const cluster::QuietPeriod& period = node.quiet_of(cluster::Copied::kHistory);
    if (copy->pace.is_complete(period)) {
      copy->book.set_known_until(period.through.ns);
      continue;
    }
    copy->pace.asked(period);
    errands.push_back(
        {copy->node, node.alive,
         cluster::Writer().put(copy->start).put(copy->last_change).put(kWantsWaits).take()});
  }
  if (std::ranges::count_if(copies_, [](const PeerBook& each) { return each.gone_ns != kNever; }) >
      kGoneBooksMax) {
    const auto oldest = std::ranges::min_element(copies_, {}, &PeerBook::gone_ns);
    complete_since_ns_ = std::max(complete_since_ns_, oldest->gone_ns);
    copies_.erase(oldest);
  }
  return errands;
}

CopyJob HoldHistory::copy_job(const ClusterThread& cluster) {
  return {PeerTopic::kHistory, kCopyEvery,
          [this, &cluster] { return follow_peers(cluster.report()); },
          std::bind_front(&HoldHistory::take_copy, this)};
}

void HoldHistory::take_copy(cluster::NodeId node, const std::string& bytes) {
  const std::vector<HoldExcerpt> changes = decode_excerpts(bytes);
  const std::lock_guard held(mutex_);
  for (PeerBook& copy : copies_) {
    if (changes.empty() || copy.node != node || copy.start != changes.front().start) continue;
    copy.book.copy(changes.front());
    copy.last_change = changes.front().last_change;
    copy.pace.answered(copy.last_change);
    for (const HoldRecord& hold : changes.front().holds) own_.inherit(hold);
  }
}

}  // namespace driftlock
