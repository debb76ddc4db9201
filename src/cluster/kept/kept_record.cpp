#include "src/cluster/kept/kept_record.hpp"

#include <algorithm>

#include "src/cluster/records/bytes.hpp"

namespace driftlock::cluster {
namespace {

constexpr std::uint32_t kKeptMagic = 0x31534C44;  // "DLS1"
constexpr std::size_t kBroughtAt = sizeof(kKeptMagic);
// The end that is written for a hold that may be resumed; its true end and length are appended. A
// release without suspensions then keeps the lock taken for as long as the client may resume.
constexpr Nanoseconds kResumableEndNs = Nanoseconds{3} << 61;

}  // namespace

std::string encode(const StoredHold& hold) {
  Writer writer;
  writer.put(kKeptMagic).put(std::uint8_t{0}).put(hold.token).put(hold.client_id).put(hold.secret);
  writer.put(hold.resume_ns != 0 ? kResumableEndNs : hold.until_ns);
  writer.put(std::max(hold.length_ns, hold.resume_ns)).put(hold.value_serial);
  writer.put(hold.permits).put(hold.permits_max).put(hold.namespace_id);
  writer.text(hold.key.view()).text(hold.description.view());
  writer.text(hold.full_name.view()).text(hold.value.view());
  if (hold.resume_ns != 0)
    writer.put(hold.until_ns).put(hold.length_ns).put(hold.resume_ns).put(hold.highest_epoch);
  return writer.take();
}

// A later version may append fields.
Result<StoredHold> decode_stored_hold(std::string_view bytes) {
  Reader reader(bytes);
  if (reader.get<std::uint32_t>() != kKeptMagic)
    return Error{"it is not the record of a kept lock"};
  static_cast<void>(reader.get<std::uint8_t>());
  StoredHold hold;
  hold.token = reader.get<std::uint64_t>();
  hold.client_id = reader.get<std::uint64_t>();
  hold.secret = reader.get<std::uint64_t>();
  hold.until_ns = reader.get<Nanoseconds>();
  hold.length_ns = reader.get<Nanoseconds>();
  hold.value_serial = reader.get<std::uint64_t>();
  hold.permits = reader.get<std::uint16_t>();
  hold.permits_max = reader.get<std::uint16_t>();
  hold.namespace_id = reader.get<std::uint16_t>();
  const bool fits = hold.key.assign(reader.text()) && hold.description.assign(reader.text()) &&
                    hold.full_name.assign(reader.text()) && hold.value.assign(reader.text());
  if (hold.until_ns == kResumableEndNs) {
    hold.until_ns = reader.get<Nanoseconds>();
    hold.length_ns = reader.get<Nanoseconds>();
    hold.resume_ns = reader.get<Nanoseconds>();
    hold.highest_epoch = reader.get<std::uint32_t>();
  }
  if (is_brought(bytes))
    hold.resume_ns = 0;  // the slot's owner may have granted the lock without it
  const bool is_sound = static_cast<std::int64_t>(hold.token) > 0 && !hold.key.empty() &&
                        hold.permits != 0 && hold.permits <= hold.permits_max &&
                        hold.until_ns >= 0 && hold.until_ns != kResumableEndNs &&
                        hold.length_ns >= 0 && hold.resume_ns >= 0;
  if (reader.failed() || !fits || !is_sound) return Error{"the record of a kept lock is damaged"};
  return hold;
}

void mark_as_brought(std::string& record) {
  record.at(kBroughtAt) = 1;
}

bool is_brought(std::string_view record) {
  return record.size() > kBroughtAt && record[kBroughtAt] == 1;
}

}  // namespace driftlock::cluster
