#include "src/cluster/kept/kept_file.hpp"

#include <algorithm>
#include <utility>

#include "src/base/text_hash.hpp"
#include "src/cluster/kept/kept_record.hpp"
#include "src/cluster/records/bytes.hpp"

namespace driftlock::cluster {
namespace {

// The head has the magic, and the length and hash of the batches. A batch has its length, the time
// of writing, and records. A record of eight bytes is the token of a deleted one.
constexpr std::uint32_t kKeptFileMagic = 0x32464C44;  // "DLF2"
// The magic, one batch without its length, and a hash of both.
constexpr std::uint32_t kFirstKeptFileMagic = 0x31464C44;  // "DLF1"
constexpr std::size_t kWordBytes = sizeof(std::uint64_t);
constexpr std::uint64_t kOutdatedBytesMin = 1 << 16;  // that are worth writing the whole file
constexpr Nanoseconds kSlowestUptime = 1000;          // the uptime may run slow by 1 part in 1,000
// A restart prolongs each lock by that part of the file's age, so the file is kept young.
constexpr Nanoseconds kRewrittenAfterNs = 600 * kSecond;

using RecordsByToken = std::map<std::uint64_t, std::string>;

// Adds the batch to `batch_bytes` and `hash`.
KeptWrite append_batch(const KeptContent& batch, std::uint64_t& batch_bytes, TextHash& hash) {
  Writer writer;
  writer.put(batch.written_tai_ns).put(batch.written.boot).put(batch.written.up_ns);
  for (const std::string& record : batch.records) writer.text(record);
  KeptWrite write{.head = "", .offset = batch_bytes, .batch = writer.take()};
  hash.add(write.batch);
  write.batch.insert(0, Writer().put<std::uint64_t>(write.batch.size()).take());
  batch_bytes += write.batch.size();
  write.head = Writer().put(kKeptFileMagic).put(batch_bytes).put(hash.value()).take();
  write.offset += write.head.size();
  return write;
}

// Bytes behind the stated length are from a write that was not finished.
Result<std::vector<std::string_view>> checked_batches(std::string_view bytes) {
  const Error wrong{"its checksum is wrong"};
  Reader head(bytes);
  const auto magic = head.get<std::uint32_t>();
  if (magic == kFirstKeptFileMagic && head.left() >= kWordBytes) {
    const std::string_view body = bytes.substr(0, bytes.size() - kWordBytes);
    if (Reader(bytes.substr(body.size())).get<std::uint64_t>() != TextHash().add(body).value())
      return wrong;
    return std::vector{body.substr(sizeof(magic))};
  }
  if (magic != kKeptFileMagic) return Error{"it does not begin with DLF1 or DLF2"};
  const auto length = head.get<std::uint64_t>();
  const auto checksum = head.get<std::uint64_t>();
  if (head.failed() || length > head.left()) return Error{"its end is missing"};
  std::vector<std::string_view> batches;
  TextHash hash;
  for (std::string_view rest = bytes.substr(bytes.size() - head.left(), length); !rest.empty();) {
    Reader reader(rest);
    const auto size = reader.get<std::uint64_t>();
    if (reader.failed() || size > reader.left()) return wrong;
    hash.add(batches.emplace_back(rest.substr(kWordBytes, size)));
    rest.remove_prefix(kWordBytes + size);
  }
  if (hash.value() != checksum) return wrong;
  return batches;
}

Status apply_batch(std::string_view batch, KeptContent& content, RecordsByToken& records) {
  Reader reader(batch);
  content.written_tai_ns = reader.get<Nanoseconds>();
  content.written.boot = reader.get<std::uint64_t>();
  content.written.up_ns = reader.get<Nanoseconds>();
  while (reader.left() != 0) {
    std::string record = reader.text();
    if (record.size() == kWordBytes) {
      records.erase(Reader(record).get<std::uint64_t>());
      continue;
    }
    const Result<StoredHold> hold = decode_stored_hold(record);
    if (!hold.ok()) return hold.error();
    records[hold->token] = std::move(record);
  }
  return done();
}

}  // namespace

std::string encode(const KeptContent& content) {
  std::uint64_t batch_bytes = 0;
  TextHash hash;
  const KeptWrite write = append_batch(content, batch_bytes, hash);
  return write.head + write.batch;
}

Result<KeptContent> decode_kept_content(std::string_view bytes) {
  const Result<std::vector<std::string_view>> batches = checked_batches(bytes);
  if (!batches.ok()) return batches.error();
  KeptContent content;
  RecordsByToken records;
  for (const std::string_view batch : batches.value()) {
    if (const Status applied = apply_batch(batch, content, records); !applied.ok())
      return applied.error();
  }
  for (auto& [token, record] : records) content.records.push_back(std::move(record));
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
  const ClockReading now = now_();
  if (now.state == ClockState::kLost) return;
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
    task.date(now, false);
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
      changed_.insert(token);
      std::string& record = records_[token];
      record_bytes_ -= record.size();
      record = change.is_deleted ? "" : encode(change.hold);
      record_bytes_ += record.size();
      if (change.is_deleted) records_.erase(token);
      if (change.is_last) unwritten_[lcore].erase(token);
    }
  } while (!taking_.has_all());
  return taking_.now();
}

std::optional<KeptWrite> KeptFile::turn() {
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
  if (batch_bytes_ == 0 || batch_bytes_ > 2 * record_bytes_ + kOutdatedBytesMin) {
    batch_bytes_ = 0;
    hash_ = {};
    changed_.clear();
    for (const auto& [token, record] : records_) content.records.push_back(record);
  }
  for (const std::uint64_t token : std::exchange(changed_, {})) {
    const auto found = records_.find(token);
    content.records.push_back(found == records_.end() ? Writer().put(token).take() : found->second);
  }
  return append_batch(content, batch_bytes_, hash_);
}

void KeptFile::written(bool is_on_disk) {
  is_outdated_ = !is_on_disk;
  if (!is_on_disk) batch_bytes_ = 0;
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
