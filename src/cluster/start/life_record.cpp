#include "src/cluster/start/life_record.hpp"

#include <algorithm>
#include <charconv>
#include <map>
#include <optional>
#include <vector>

#include "src/base/formatted.hpp"
#include "src/base/printable.hpp"
#include "src/base/text_hash.hpp"
#include "src/base/text_lists.hpp"
#include "src/lock/failover/tokens.hpp"
#include "src/wire/slots.hpp"

namespace driftlock::cluster {
namespace {

constexpr std::string_view kCheckWord = " check ";

std::string with_checksum(std::string_view fields) {
  return formatted("{}{}{:016x}", fields, kCheckWord, TextHash().add(fields).value());
}

// The fields without their checksum. A record of an old format has none, and ends its line. A
// record that an operator has written has the horizon 0. Anything else may have been cut off.
std::optional<std::string_view> checked_fields(std::string_view text) {
  const std::string_view line = stripped(text);
  const std::string_view fields = line.substr(0, line.find(kCheckWord));
  if (fields != line) return with_checksum(fields) == line ? std::optional(fields) : std::nullopt;
  const bool is_by_hand = line.ends_with(" horizon_tai_ns 0") || line.ends_with(" 0 doubted 1");
  return text.ends_with('\n') || is_by_hand ? std::optional(line) : std::nullopt;
}

template <typename Number>
bool read_whole_number(std::string_view text, Number& number) {
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  return error == std::errc{} && end == text.end();
}

// Takes the fields of a record by their names.
class FieldReader {
 public:
  explicit FieldReader(std::string_view text) {
    std::vector<std::string> words = split(text, ' ');
    std::erase(words, "");
    is_sound_ = words.size() % 2 == 0;
    for (std::size_t i = 0; is_sound_ && i < words.size(); i += 2)
      is_sound_ = fields_.emplace(words[i], words[i + 1]).second;
  }

  [[nodiscard]] bool has(const char* name) const { return fields_.contains(name); }
  // Empty if the field is absent.
  std::string take(const char* name) {
    const auto field = fields_.extract(name);
    return field.empty() ? "" : field.mapped();
  }
  template <typename Number>
  Number take(const char* name, Number otherwise) {
    if (has(name)) require(read_whole_number(take(name), otherwise));
    return otherwise;
  }
  void require(bool holds) { is_sound_ = is_sound_ && holds; }
  // A field that nobody has taken is damage too.
  [[nodiscard]] bool is_complete() const { return is_sound_ && fields_.empty(); }

 private:
  std::map<std::string, std::string> fields_;
  bool is_sound_ = false;
};

// `horizon_tai_ns` holds for all slots, unless `usual` is there. `longer` is a list of SLOT:END.
LeaseHorizon take_horizon(FieldReader& fields) {
  LeaseHorizon horizon(fields.take("usual", fields.take("horizon_tai_ns", kLongAgo)));
  if (!fields.has("longer")) return horizon;
  for (const std::string& each : split(fields.take("longer"), ',')) {
    const std::vector<std::string> parts = split(each, ':');
    std::uint16_t slot = 0;
    Nanoseconds end_ns = 0;
    const bool is_read = parts.size() == 2 && read_whole_number(parts[0], slot) &&
                         read_whole_number(parts[1], end_ns) && slot < kSlotCount;
    fields.require(is_read);
    if (is_read) horizon.raise(slot, end_ns);
  }
  return horizon;
}

Error damaged_record() {
  return Error{
      "is damaged. It holds the epoch, without which fencing tokens could fall. Replace its "
      "content "
      "by `epoch N horizon_tai_ns 0 doubted 1`, with N above the highest token divided by 2^40"};
}

}  // namespace

void LifeRecord::remember(const Remembered& past) {
  tokens_end = std::max(tokens_end, past.tokens_end);
  epoch = std::max(epoch, past.epoch);
  map_version = std::max(map_version, past.map_version);
  if (past.has_joined) may_be_outdated = false;
  if (map_version != 0 && distrust == Distrust::kUntilJoined) distrust = Distrust::kNo;
}

void LifeRecord::cover(const LeaseHorizon& leases, const RecordTime& now, bool ends) {
  horizon = leases;
  owed = {};
  written = now;
  has_ended = ends;
}

std::string_view boot_of(std::string_view place) {
  return place.substr(0, place.find(':'));
}

std::string encode(const LifeRecord& record) {
  std::string text = formatted("epoch {} horizon_tai_ns {} map_version {}", record.epoch,
                               record.horizon.last(), record.map_version);
  const auto add = [&text](bool is_set, const char* name, const auto& value) {
    if (is_set) text += formatted(" {} {}", name, value);
  };
  const RecordTime& written = record.written;
  add(written.earliest_ns != kLongAgo, "written", written.earliest_ns);
  add(written.up_ns != 0, "up", written.up_ns);
  add(written.latest_ns != kNever, "latest", written.latest_ns);
  add(written.steps.ahead_ns != 0, "ahead", written.steps.ahead_ns);
  add(written.steps.behind_ns != 0, "behind", written.steps.behind_ns);
  std::vector<std::string> longer;
  for (const LeaseHorizon::SlotEnd& each : record.horizon.longer())
    longer.push_back(formatted("{}:{}", each.slot, each.end_ns));
  add(!longer.empty(), "usual", record.horizon.of_all());
  add(!longer.empty(), "longer", joined(longer, ","));
  add(record.home != 0, "home", record.home);
  add(!record.place.empty(), "place", record.place);
  add(!record.fallback_directory.empty(), "standby", record.fallback_directory);
  add(true, "serial", record.serial);
  add(record.locked_ns != 0, "locked", record.locked_ns);
  add(record.owed != Duration::zero(), "owed", record.owed.count());
  add(record.distrust != LifeRecord::Distrust::kNo, "doubted", 1);
  add(true, "tokens", record.tokens_end);
  add(record.may_be_outdated, "outdated", 1);
  add(record.has_ended, "ended", 1);
  return with_checksum(text);
}

Result<LifeRecord> decode_life_record(std::string_view text) {
  const std::optional<std::string_view> checked = checked_fields(text);
  if (!checked) return damaged_record();
  FieldReader fields(*checked);
  // A release writes this if earlier ones cannot serve its state safely.
  if (fields.has("needs")) {
    return Error{"was written by a later release, and needs driftlock " +
                 printable(fields.take("needs")) +
                 " or later. To go back to this release, restore a backup that it has made"};
  }
  fields.require(fields.has("epoch") && fields.has("horizon_tai_ns"));
  LifeRecord record;
  record.epoch = fields.take("epoch", record.epoch);
  record.horizon = take_horizon(fields);
  record.owed = Duration(fields.take("owed", Nanoseconds{0}));
  record.tokens_end = fields.take("tokens", tokens_end_of(record.epoch));
  record.map_version = fields.take("map_version", record.map_version);
  record.written = {.earliest_ns = fields.take("written", kLongAgo),
                    .latest_ns = fields.take("latest", kNever),
                    .up_ns = fields.take("up", Nanoseconds{0}),
                    .steps = {.ahead_ns = fields.take("ahead", Nanoseconds{0}),
                              .behind_ns = fields.take("behind", Nanoseconds{0})}};
  record.serial = fields.take("serial", record.serial);
  record.place = fields.take("place");
  record.home = fields.take("home", record.home);
  record.locked_ns = fields.take("locked", record.locked_ns);
  record.fallback_directory = fields.take("standby");
  if (fields.take("doubted", 0) != 0) record.distrust = LifeRecord::Distrust::kYes;
  record.may_be_outdated = fields.take("outdated", 0) != 0;
  record.has_ended = fields.take("ended", 0) != 0;
  if (!fields.is_complete()) return damaged_record();
  return record;
}

PastTrace trace_of(const LifeRecord& record, bool has_records) {
  const RecordTime& written = record.written;
  const Nanoseconds end_ns = record.horizon.last();
  const bool runs =
      written.up_ns != 0 && written.earliest_ns != kLongAgo && end_ns > written.earliest_ns;
  return {.epoch = record.epoch,
          .serial = record.serial,
          .leases_up_ns = runs ? saturating_add(end_ns, written.up_ns - written.earliest_ns) : 0,
          .boot = std::string(boot_of(record.place)),
          .tokens_end = record.tokens_end,
          .has_records = has_records};
}

}  // namespace driftlock::cluster
