// TextFile: the lines of a file or of the standard input, read once, as UTF-8. It may be compressed
// by gzip, in UTF-16 or Latin-1, with byte order marks and any line ends. One thread. Invariant:
// only the head and one chunk are in memory.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "src/base/result.hpp"

struct gzFile_s;

namespace driftlock::table {

class TextFile {
 public:
  static constexpr std::size_t kHeadLines = 4096;

  // "-" is the standard input.
  [[nodiscard]] static Result<TextFile> open(const std::string& path);

  // For a binary format, before any line is asked for.
  [[nodiscard]] bool begins_with(std::string_view bytes) const { return raw_.starts_with(bytes); }
  void append_bytes(std::string& bytes);

  // The first lines, to find the format by. next() gives them as well.
  [[nodiscard]] const std::vector<std::string>& head();
  // False at the end, or if status() tells of a failure.
  [[nodiscard]] bool next(std::string& line);
  // Like next(), for a table whose quoted cells may contain line ends.
  [[nodiscard]] bool next_row(std::string& line, char separator);
  [[nodiscard]] std::size_t line_number() const { return number_; }
  [[nodiscard]] Status status() const { return failure_.empty() ? done() : Error{failure_}; }

 private:
  explicit TextFile(gzFile_s* file);
  bool read_chunk();
  bool decode_chunk();
  bool read_line(std::string& line);

  std::unique_ptr<gzFile_s, int (*)(gzFile_s*)> file_;
  bool compressed_ = false;
  bool has_begun_ = false;
  const char* encoding_ = nullptr;  // null: bytes
  std::string raw_;                 // read, not yet decoded
  std::string text_;                // decoded; given out up to at_
  std::size_t at_ = 0;
  bool after_return_ = false;  // the last line ended with CR: a LF belongs to it
  std::vector<std::string> head_;
  std::size_t number_ = 0;
  std::string failure_;
};

}  // namespace driftlock::table
