// KeptFile: the kept locks of a single node as the content of one file, without I/O. Changes
// are appended in batches, so those that arrive during one write share the next. The whole file is
// written only if more than half of it is outdated.
//
// The file states when it was written, by the node's clock and by the machine's uptime. So a node
// that starts in the same boot knows how far its clock was stepped meanwhile, and keeps each lock
// for the time that was left. After a reboot only the time of day counts.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "src/base/result.hpp"
#include "src/base/text_hash.hpp"
#include "src/cluster/engines.hpp"
#include "src/cluster/kept/kept_tasks.hpp"

namespace driftlock::cluster {

// A time that never steps.
struct Uptime {
  std::uint64_t boot = 0;  // differs after each reboot; 0: unknown
  Nanoseconds up_ns = 0;
};

struct KeptContent {
  Nanoseconds written_tai_ns = 0;
  Uptime written;
  std::vector<std::string> records;  // see kept_record.hpp
};
[[nodiscard]] std::string encode(const KeptContent& content);
[[nodiscard]] Result<KeptContent> decode_kept_content(std::string_view bytes);

// `batch` goes to `offset`, and once it is on the disk, `head` to the file's beginning. So a crash
// leaves the file as it was or as it should be. If `offset` is the head's size, both replace the
// file.
struct KeptWrite {
  std::string head;
  std::uint64_t offset = 0;
  std::string batch;

  [[nodiscard]] bool is_whole() const { return offset == head.size(); }
};

class KeptFile {
 public:
  // If `before` has records, the engines must await them: EngineOptions::awaits_kept.
  KeptFile(std::vector<EngineAccess> lcores, KeptContent before, std::function<Uptime()> uptime,
           std::function<ClockReading()> now);

  // Loads the earlier records if that is still due. Returns what to write, if anything.
  // written() must follow before the next call.
  [[nodiscard]] std::optional<KeptWrite> turn();
  void written(bool is_on_disk);

  [[nodiscard]] bool is_loaded() const { return before_.records.empty(); }
  [[nodiscard]] bool lacks_room() const { return lacks_room_; }

 private:
  void load();
  [[nodiscard]] Nanoseconds clock_set_ahead() const;
  [[nodiscard]] bool has_news(const Uptime& uptime) const;
  [[nodiscard]] ClockReading take_changes(std::size_t lcore);

  const std::vector<EngineAccess> lcores_;
  const std::function<Uptime()> uptime_;
  const std::function<ClockReading()> now_;
  KeptContent before_;
  std::map<std::uint64_t, std::string> records_;  // by token
  // By lcore and token: the changes that are not on the disk yet.
  std::vector<std::map<std::uint64_t, KeptReceipt>> unwritten_;
  std::set<std::uint64_t> changed_;          // tokens, since the last batch
  std::uint64_t record_bytes_ = 0;           // of records_
  std::uint64_t batch_bytes_ = 0;            // in the file; 0: the whole file must be written
  TextHash hash_;                            // of those batches
  std::vector<std::uint64_t> changes_seen_;  // by lcore
  TakeChangesTask taking_;
  Nanoseconds written_up_ns_ = 0;
  bool is_outdated_ = false;
  bool lacks_room_ = false;
};

}  // namespace driftlock::cluster
