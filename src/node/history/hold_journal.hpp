// HoldJournal: the files in which a node's history outlives it (docs/history.md, "On disk"). One
// thread at a time.
//
// There are two series, each of a current and a former file. Holds that are shorter than a second
// and released go to a series of their own, so that a busy lock does not push out the others.
#pragma once

#include <filesystem>
#include <map>

#include "src/node/history/hold_lines.hpp"

namespace driftlock {

class HoldJournal {
 public:
  // What one earlier incarnation has written.
  struct Written {
    HoldExcerpt excerpt;
    Nanoseconds first_ns = kNever;
    bool has_ended = false;  // in order
  };
  struct Content {
    std::vector<Written> incarnations;  // the oldest first
    Nanoseconds since_ns = kNever;
  };

  // `node` and `start` name this incarnation.
  HoldJournal(std::filesystem::path directory, std::uint64_t bytes_max, std::uint16_t node,
              std::uint64_t start)
      : directory_(std::move(directory)),
        file_bytes_max_(bytes_max / 4),
        node_(node),
        start_(start) {}

  [[nodiscard]] Content read() const;
  // Returns why the changes are lost; empty if they are written.
  std::string write(const HoldExcerpt& changes, bool is_last);
  // Some changes since the last write will not be given to it.
  void note_loss();

 private:
  struct Lasting {
    HoldRecord hold;
    bool is_in_long_file = false;
  };
  struct Lines {
    std::string of_long;
    std::string of_short;
  };

  [[nodiscard]] std::string text_of(HistoryLine line) const;
  void add_holds(const HoldExcerpt& changes, Lines& lines);
  [[nodiscard]] std::string append(const std::string& series, const std::string& lines);

  const std::filesystem::path directory_;
  const std::uint64_t file_bytes_max_;
  const std::uint16_t node_;
  const std::uint64_t start_;
  std::map<std::uint64_t, Lasting> lasting_;  // by token
  Nanoseconds now_ns_ = kLongAgo;             // all changes before it have been given to write()
  std::string now_utc_;
  Nanoseconds began_ns_ = kLongAgo;   // of the first write
  Nanoseconds marked_ns_ = kLongAgo;  // of the last write that succeeded
  Nanoseconds gaps_until_ns_ = kLongAgo;
  bool has_lost_ = false;  // a write since `marked_ns_` has failed
};

}  // namespace driftlock
