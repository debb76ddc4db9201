#include "src/cluster/kept/kept_file.hpp"

#include <map>
#include <utility>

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

using RecordsByToken = std::map<std::uint64_t, std::string>;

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

KeptWrite KeptBatches::append(const KeptContent& batch) {
  Writer writer;
  writer.put(batch.written_tai_ns).put(batch.written.boot).put(batch.written.up_ns);
  for (const std::string& record : batch.records) writer.text(record);
  KeptWrite write{.head = "", .offset = bytes_, .batch = writer.take()};
  hash_.add(write.batch);
  write.batch.insert(0, Writer().put<std::uint64_t>(write.batch.size()).take());
  bytes_ += write.batch.size();
  write.head = Writer().put(kKeptFileMagic).put(bytes_).put(hash_.value()).take();
  write.offset += write.head.size();
  return write;
}

std::string deletion_of(std::uint64_t token) {
  return Writer().put(token).take();
}

std::string encode(const KeptContent& content) {
  const KeptWrite write = KeptBatches().append(content);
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

}  // namespace driftlock::cluster
