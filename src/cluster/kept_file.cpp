#include "src/cluster/kept_file.hpp"

#include <algorithm>
#include <utility>

#include "src/base/text_hash.hpp"
#include "src/cluster/records/bytes.hpp"
#include "src/cluster/records/kept_record.hpp"

namespace driftlock::cluster {
namespace {

// The file has the magic, the time of writing, the records, and a hash of all that.
constexpr std::uint32_t kKeptFileMagic = 0x31464C44;  // "DLF1"
constexpr Nanoseconds kSlowestUptime = 1000;          // the uptime may run slow by 1 part in 1,000
// A restart prolongs each lock by that part of the file's age, so the file is kept young.
constexpr Nanoseconds kRewrittenAfterNs = 600 * kSecond;

}  // namespace

std::string encode(const KeptContent& content) {
  Writer writer;
  writer.put(kKeptFileMagic).put(content.written_tai_ns);
  writer.put(content.written.boot).put(content.written.up_ns);
  for (const std::string& record : content.records) writer.text(record);
  const std::string body = writer.take();
  return body + Writer().put(TextHash().add(body).value()).take();
}

Result<KeptContent> decode_kept_content(std::string_view bytes) {
  const std::string_view body =
      bytes.substr(0, bytes.size() - std::min(bytes.size(), sizeof(std::uint64_t)));
  Reader reader(body);
  if (reader.get<std::uint32_t>() != kKeptFileMagic) return Error{"it does not begin with DLF1"};
  if (Reader(bytes.substr(body.size())).get<std::uint64_t>() != TextHash().add(body).value())
    return Error{"its checksum is wrong"};
  KeptContent content;
  content.written_tai_ns = reader.get<Nanoseconds>();
  content.written.boot = reader.get<std::uint64_t>();
  content.written.up_ns = reader.get<Nanoseconds>();
  while (reader.left() != 0) {
    const Result<StoredHold> hold = decode_stored_hold(content.records.emplace_back(reader.text()));
    if (!hold.ok()) return hold.error();
  }
  return content;
}

KeptFile::KeptFile(std::vector<EngineAccess> lcores, KeptContent before,
                   std::function<Uptime()> uptime, std::function<ClockReading()> now)
    : lcores_(std::move(lcores)),
      uptime_(std::move(uptime)),
      now_(std::move(now)),
      before_(std::move(before)),
      unwritten_(lcores_.size()),
      changes_seen_(lcores_.size()) {}

// Errs towards a later end.
Nanoseconds KeptFile::clock_set_ahead() const {
  const Uptime uptime = uptime_();
  if (uptime.boot == 0 || uptime.boot != before_.written.boot) return 0;
  const Nanoseconds passed_ns = uptime.up_ns - before_.written.up_ns;
  return saturating_add(now_().tai.latest,
                        passed_ns / kSlowestUptime - passed_ns - before_.written_tai_ns);
}

void KeptFile::load() {
  if (now_().state == ClockState::kLost) return;
  const Nanoseconds ahead_ns = clock_set_ahead();
  std::vector<std::vector<StoredHold>> holds(lcores_.size());
  for (const std::string& record : before_.records) {
    StoredHold hold = decode_stored_hold(record).value();
    if (hold.until_ns != 0)
      hold.until_ns = std::max<Nanoseconds>(0, saturating_add(hold.until_ns, ahead_ns));
    holds[slot_of(hold.name()) % lcores_.size()].push_back(hold);
  }
  bool has_all = true;
  for (std::size_t i = 0; i < lcores_.size(); ++i) {
    LoadTask task(holds[i], LoadTask::Slots().set(), lcores_[i].duties->get());
    lcores_[i].run(task);
    has_all = has_all && task.loaded().all();
    lacks_room_ = lacks_room_ || task.lacks_room();
  }
  if (!has_all) return;
  // The next file has the ends by this incarnation's clock.
  StoreAllTask store_all;
  for (const EngineAccess& lcore : lcores_) lcore.run(store_all);
  before_ = {};
  lacks_room_ = false;
  is_outdated_ = true;
}

bool KeptFile::has_news(const Uptime& uptime) const {
  for (std::size_t i = 0; i < lcores_.size(); ++i) {
    if (lcores_[i].engine->kept().changes() != changes_seen_[i]) return true;
  }
  return is_outdated_ || (!records_.empty() && uptime.up_ns - written_up_ns_ > kRewrittenAfterNs);
}

// Returns a reading at which the engine had no further change. A clock step changes all records, so
// all ends are by the clock of that reading.
ClockReading KeptFile::take_changes(std::size_t lcore) {
  changes_seen_[lcore] = lcores_[lcore].engine->kept().changes();
  do {
    lcores_[lcore].run(taking_);
    for (const KeptChange& change : taking_.changes()) {
      const std::uint64_t token = change.hold.token;
      unwritten_[lcore][token] = {token, change.version, change.hold.until_ns};
      if (change.is_deleted) {
        records_.erase(token);
      } else {
        records_[token] = encode(change.hold);
      }
      if (change.is_last) unwritten_[lcore].erase(token);
    }
  } while (!taking_.has_all());
  return taking_.now();
}

std::optional<std::string> KeptFile::turn() {
  if (!is_loaded()) load();
  if (!is_loaded() || !has_news(uptime_())) return std::nullopt;
  is_outdated_ = true;
  KeptContent content{.written_tai_ns = kNever, .written = {}, .records = {}};
  for (std::size_t i = 0; i < lcores_.size(); ++i) {
    const ClockReading now = take_changes(i);
    if (now.state == ClockState::kLost) return std::nullopt;
    content.written_tai_ns = std::min(content.written_tai_ns, now.tai.earliest);
  }
  content.written = uptime_();
  written_up_ns_ = content.written.up_ns;
  for (const auto& [token, record] : records_) content.records.push_back(record);
  return encode(content);
}

void KeptFile::written(bool is_on_disk) {
  is_outdated_ = !is_on_disk;
  for (std::size_t i = 0; i < lcores_.size(); ++i) {
    lcores_[i].engine->kept().set_obstacle(is_on_disk ? wire::Obstacle::kNone
                                                      : wire::Obstacle::kDisk);
    if (!is_on_disk) continue;
    std::vector<KeptReceipt> receipts;
    for (const auto& [token, receipt] : std::exchange(unwritten_[i], {}))
      receipts.push_back(receipt);
    ReceiptTask task(receipts);
    lcores_[i].run(task);
  }
}

}  // namespace driftlock::cluster
