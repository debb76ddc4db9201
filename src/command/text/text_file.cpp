#include "src/command/text/text_file.hpp"

#include <unistd.h>
#include <zlib.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "hw/os/to_utf8.hpp"
#include "src/base/json_names.hpp"
#include "src/base/printable.hpp"

namespace driftlock::table {
namespace {

constexpr std::size_t kChunkBytes = 1 << 16;
constexpr std::size_t kLineBytesMax = 1 << 20;
constexpr std::size_t kExpandedBytesMax = 512 << 20;
constexpr std::size_t kExpandedLinesMax = 10'000'000;
constexpr const char* kExpandsTooFar =
    "expands beyond the limit for gzip files, 512 MiB or 10 million lines: unpack it first";
constexpr std::size_t kRowLinesMax = 16;

// A line that is not UTF-8 is Latin-1. Typographic spaces and minus signs become plain ones;
// zero-width characters are removed, as are a terminal's colours and the zeros that a crash leaves
// in a log.
std::string normalized(std::string bytes) {
  if (!is_utf8(bytes)) bytes = take_as_utf8(bytes, "ISO-8859-1").value_or(printable(bytes));
  std::string_view line = bytes;
  std::string plain;
  while (!line.empty()) {
    if (line.starts_with("\x1B[")) {
      const std::size_t end = line.find_first_not_of("0123456789;", 2);
      if (end != std::string_view::npos && (line[end] == 'm' || line[end] == 'K')) {
        line.remove_prefix(end + 1);
        continue;
      }
    }
    const auto [length, code] = first_character(line);
    if (code == 0xA0 || code == 0x2009 || code == 0x202F) {
      plain += ' ';
    } else if (code == 0x2212 || code == 0x2013) {
      plain += '-';
    } else if (code != 0 && code != 0x1A && code != 0x200B && code != 0xFEFF) {
      plain += line.substr(0, length);
    }
    line.remove_prefix(length);
  }
  return plain;
}

const char* binary_format(std::string_view raw) {
  if (raw.starts_with("PK\x03\x04") || raw.starts_with("\xD0\xCF\x11\xE0")) {
    return "is a workbook or a zip archive: save the sheet as CSV";
  }
  if (raw.starts_with("\3757zXZ") || raw.starts_with("\x28\xB5\x2F\xFD") ||
      raw.starts_with("BZh")) {
    return "is compressed by another program than gzip: unpack it into the standard input";
  }
  if (raw.starts_with("LPKSHHRH")) return "is a journal file: print it with `journalctl --file`";
  return "";
}

}  // namespace

TextFile::TextFile(gzFile_s* file) : file_(file, gzclose) {}

Result<TextFile> TextFile::open(const std::string& path) {
  gzFile opened = path == "-" ? gzdopen(dup(STDIN_FILENO), "rb") : gzopen(path.c_str(), "rbe");
  if (opened == nullptr) return Error{std::strerror(errno)};
  TextFile file(opened);
  if (file.read_chunk()) file.failure_ = binary_format(file.raw_);
  if (!file.failure_.empty()) return Error{file.failure_};
  return file;
}

bool TextFile::read_chunk() {
  std::array<char, kChunkBytes> chunk;
  const int bytes = gzread(file_.get(), chunk.data(), chunk.size());
  compressed_ = gzdirect(file_.get()) == 0;
  if (compressed_ && std::cmp_greater(gztell(file_.get()), kExpandedBytesMax)) {
    failure_ = kExpandsTooFar;
    return false;
  }
  if (bytes > 0) {
    raw_.append(chunk.data(), bytes);
    return true;
  }
  int code = Z_OK;
  gzerror(file_.get(), &code);
  if (code != Z_OK) {
    failure_ = code == Z_ERRNO ? std::strerror(errno) : "the gzip data are cut off or damaged";
  }
  return false;
}

void TextFile::append_bytes(std::string& bytes) {
  do {
    bytes += raw_;
    raw_.clear();
  } while (read_chunk());
}

bool TextFile::decode_chunk() {
  if (!std::exchange(has_begun_, true)) {
    encoding_ = take_utf16_mark(raw_);
  } else if (!read_chunk()) {
    return false;
  }
  at_ = 0;
  std::optional<std::string> text =
      encoding_ == nullptr ? std::exchange(raw_, {}) : take_as_utf8(raw_, encoding_);
  if (!text) failure_ = "begins like UTF-16, but is not: save it as UTF-8";
  text_ = std::move(text).value_or("");
  return failure_.empty();
}

bool TextFile::read_line(std::string& line) {
  line.clear();
  bool plain = true;
  bool ended = false;
  while (!ended && failure_.empty() && (at_ < text_.size() || decode_chunk())) {
    if (std::exchange(after_return_, false) && text_[at_] == '\n') ++at_;
    const std::size_t begin = at_;
    for (; at_ < text_.size() && text_[at_] != '\n' && text_[at_] != '\r'; ++at_) {
      plain = plain && (static_cast<signed char>(text_[at_]) >= ' ' || text_[at_] == '\t');
    }
    line.append(text_, begin, at_ - begin);
    ended = at_ < text_.size();
    if (ended) after_return_ = text_[at_++] == '\r';
    if (line.size() > kLineBytesMax) failure_ = "has a line of more than 1 MiB: is it text?";
  }
  if (compressed_ && ended && number_ >= kExpandedLinesMax) failure_ = kExpandsTooFar;
  if (!plain) line = normalized(std::move(line));
  return failure_.empty() && (ended || !line.empty());
}

const std::vector<std::string>& TextFile::head() {
  for (std::string line; number_ == 0 && head_.size() < kHeadLines && read_line(line);) {
    head_.push_back(line);
  }
  return head_;
}

bool TextFile::next(std::string& line) {
  if (number_ < head_.size()) {
    line = head_[number_];
  } else if (!read_line(line)) {
    return false;
  }
  ++number_;
  return true;
}

bool TextFile::next_row(std::string& line, char separator) {
  const auto is_open = [&] {
    const bool quotes_cell =
        line.starts_with('"') || line.find(std::string{separator, '"'}) != std::string::npos;
    return quotes_cell && line[0] != '#' && std::count(line.begin(), line.end(), '"') % 2 != 0;
  };
  if (!next(line)) return false;
  const std::size_t first = number_;
  for (std::string more; separator != ' ' && is_open(); line.append(" ").append(more)) {
    if (number_ - first < kRowLinesMax && next(more)) continue;
    failure_ = "line " + std::to_string(first) + ": a quote is not closed";
    return false;
  }
  return true;
}

}  // namespace driftlock::table
