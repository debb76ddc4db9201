#include "src/node/history/hold_journal.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <fstream>

#include "hw/os/descriptor.hpp"
#include "hw/os/errno_error.hpp"

namespace driftlock {
namespace {

using LineKind = HistoryLine::Kind;

constexpr std::size_t kIncarnationsMax = 100;
constexpr std::uint64_t kUsualLineBytes = 512;
constexpr Nanoseconds kMarkedEveryNs = 5 * kSecond;
// The history leaves this much to the files that locks depend on.
constexpr std::uintmax_t kDiskReserveBytes = std::uintmax_t{48} << 20;

std::string utc_now() {
  const std::time_t now = std::time(nullptr);
  std::tm fields{};
  std::array<char, 32> text{};
  std::strftime(text.data(), text.size(), "%FT%TZ", gmtime_r(&now, &fields));
  return text.data();
}

// Gathers the lines of all files by incarnation.
class JournalReader {
 public:
  // Returns the time at which the series begins.
  Nanoseconds read_series(const std::filesystem::path& directory, const std::string& series) {
    Nanoseconds since_ns = kNever;
    for (const char* suffix : {".1.jsonl", ".jsonl"}) {
      std::ifstream file(directory / (series + suffix));
      for (std::string text; std::getline(file, text);) {
        const std::optional<HistoryLine> line = read_line(text);
        if (line && since_ns == kNever) since_ns = line->time_ns;
        if (line) take(*line);
      }
    }
    return since_ns;
  }

  std::vector<HoldJournal::Written> finish() {
    std::vector<HoldJournal::Written> all;
    for (auto& [start, each] : incarnations_) {
      for (auto& [token, line] : each.holds) {
        // Its end may be among the records that were lost.
        if (!is_end(line.hold.step) && line.time_ns < each.lost_until_ns) {
          line.hold.step = HoldStep::kUnknown;
          line.hold.ended = {std::max(line.time_ns, line.hold.began.earliest), kNever};
        }
        each.written.excerpt.holds.push_back(std::move(line.hold));
      }
      all.push_back(std::move(each.written));
    }
    std::ranges::sort(all, {}, &HoldJournal::Written::first_ns);
    return all;
  }

 private:
  struct Gathered {
    HoldJournal::Written written;
    std::map<std::uint64_t, HistoryLine> holds;  // by token
    Nanoseconds lost_until_ns = kLongAgo;
  };

  void take(const HistoryLine& line) {
    auto& [written, holds, lost_until_ns] = incarnations_[line.start];
    written.excerpt.node = line.node;
    written.excerpt.start = line.start;
    written.excerpt.known_until_ns = std::max(written.excerpt.known_until_ns, line.time_ns);
    written.first_ns = std::min(written.first_ns, line.time_ns);
    written.has_ended = written.has_ended || line.kind == LineKind::kEnd;
    if (line.kind == LineKind::kGap) written.excerpt.gaps.push_back(line.gap);
    if (line.kind == LineKind::kGap && line.gap.cause == HistoryGap::Cause::kNotWritten)
      lost_until_ns = line.gap.time.latest;
    if (line.kind != LineKind::kHold) return;
    // The short series is read first, and has no line that is later than one in the long series.
    holds.insert_or_assign(line.hold.token, line);
  }

  std::map<std::uint64_t, Gathered> incarnations_;  // by start
};

}  // namespace

HoldJournal::Content HoldJournal::read() const {
  JournalReader reader;
  const Nanoseconds short_since_ns = reader.read_series(directory_, "short");
  const Nanoseconds since_ns = reader.read_series(directory_, "long");
  Content content{reader.finish(), since_ns};
  std::vector<Written>& all = content.incarnations;
  if (all.size() > kIncarnationsMax) {
    all.erase(all.begin(), all.end() - kIncarnationsMax);
    content.since_ns = std::max(content.since_ns, all.front().first_ns);
  }
  if (!all.empty() && short_since_ns > content.since_ns) {
    all.back().excerpt.gaps.push_back(
        {HistoryGap::Cause::kShortGone,
         {kLongAgo, std::min(short_since_ns, all.back().excerpt.known_until_ns)}});
  }
  return content;
}

std::string HoldJournal::text_of(HistoryLine line) const {
  line.node = node_;
  line.start = start_;
  line.time_ns = now_ns_;
  return write_line(line, now_utc_);
}

void HoldJournal::add_holds(const HoldExcerpt& changes, Lines& lines) {
  for (const HoldRecord& hold : changes.holds) {
    const auto before = lasting_.extract(hold.token);
    const bool is_long = (is_end(hold.step) && !hold.is_short()) ||
                         (!before.empty() && before.mapped().is_in_long_file);
    (is_long ? lines.of_long : lines.of_short) += text_of({.kind = LineKind::kHold, .hold = hold});
    if (!is_end(hold.step)) lasting_[hold.token] = {hold, is_long};
  }
  if (changes.is_truncated) return;  // one scan serves all batches of a backlog
  for (auto& [token, each] : lasting_) {
    if (lines.of_long.size() > file_bytes_max_ / 4) break;
    if (each.is_in_long_file || now_ns_ - each.hold.arrived_ns < HoldTrail::kLongHoldNs) continue;
    lines.of_long += text_of({.kind = LineKind::kHold, .hold = each.hold});
    each.is_in_long_file = true;
  }
}

std::string HoldJournal::write(const HoldExcerpt& changes, bool is_last) {
  if (changes.known_until_ns == kLongAgo) return "";
  if (!changes.is_truncated || now_ns_ == kLongAgo) now_ns_ = changes.known_until_ns;
  now_utc_ = utc_now();
  if (began_ns_ == kLongAgo) began_ns_ = now_ns_;
  Lines lines;
  if (marked_ns_ == kLongAgo) lines.of_long = lines.of_short = text_of({.kind = LineKind::kMark});
  if (has_lost_ && !changes.is_truncated) {
    const HistoryGap lost{HistoryGap::Cause::kNotWritten,
                          {std::max(marked_ns_, began_ns_), now_ns_}};
    lines.of_long += text_of({.kind = LineKind::kGap, .gap = lost});
  }
  add_holds(changes, lines);
  // A busy node skips short holds in every write, so their gaps go with them.
  const Nanoseconds written_ns = gaps_until_ns_;
  for (const HistoryGap& gap : changes.gaps) {
    if (gap.cause == HistoryGap::Cause::kSilent)
      lines.of_long += text_of({.kind = LineKind::kGap, .gap = gap});
    if (gap.cause != HistoryGap::Cause::kOverload || gap.time.latest <= written_ns) continue;
    lines.of_short += text_of({.kind = LineKind::kGap, .gap = gap});
    gaps_until_ns_ = std::max(gaps_until_ns_, gap.time.latest);
  }
  if (is_last) lines.of_long += text_of({.kind = LineKind::kEnd});
  if (lines.of_long.empty() && lines.of_short.empty()) {
    if (std::abs(now_ns_ - marked_ns_) < kMarkedEveryNs) return "";
    lines.of_short = text_of({.kind = LineKind::kMark});
  }
  std::string trouble = append("long", lines.of_long);
  if (trouble.empty()) trouble = append("short", lines.of_short);
  has_lost_ = !trouble.empty() || (has_lost_ && changes.is_truncated);
  if (!has_lost_) marked_ns_ = now_ns_;
  return trouble;
}

void HoldJournal::note_loss() {
  has_lost_ = true;
  lasting_.clear();
}

std::string HoldJournal::append(const std::string& series, const std::string& lines) {
  if (lines.empty()) return "";
  mkdir(directory_.c_str(), S_IRWXU);
  std::error_code error;
  const std::filesystem::space_info disk = std::filesystem::space(directory_, error);
  if (!error && disk.available < kDiskReserveBytes) return "the disk has less than 48 MiB left";
  const std::filesystem::path path = directory_ / (series + ".jsonl");
  std::uintmax_t size = std::filesystem::file_size(path, error);
  if (error) size = 0;
  if (size != 0 && size + lines.size() > file_bytes_max_) {
    std::filesystem::rename(path, directory_ / (series + ".1.jsonl"), error);
    if (error) return path.string() + ": " + error.message();
    size = 0;
    // The holds that last are written again before their lines are dropped, if they fit.
    if (series == "long" && lasting_.size() * kUsualLineBytes < file_bytes_max_ / 2) {
      for (auto& [token, each] : lasting_) each.is_in_long_file = false;
    }
  }
  const Descriptor file(
      open(path.c_str(), O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR));
  // A crash may have cut the last line.
  char last = '\n';
  if (size != 0 && pread(file.get(), &last, 1, static_cast<off_t>(size - 1)) != 1) last = '\0';
  const std::string text = (size == 0      ? text_of({.kind = LineKind::kBegin})
                            : last != '\n' ? "\n"
                                           : "") +
                           lines;
  if (file.get() < 0 || ::write(file.get(), text.data(), text.size()) != std::ssize(text))
    return errno_error(path.string()).message;
  // Short holds come all the time, and their syncs would delay those that locks depend on.
  return series == "long" && fdatasync(file.get()) != 0 ? errno_error(path.string()).message : "";
}

}  // namespace driftlock
