// The file in which a single node stores its kept locks, without I/O. Changes are appended in
// batches. Each batch states when it was written, by the node's clock and by the machine's uptime.
// The ends of all records are by the clock of the last batch.
#pragma once

#include <string>
#include <vector>

#include "src/base/result.hpp"
#include "src/base/text_hash.hpp"
#include "src/base/time.hpp"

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

// In a batch, it deletes the record with this token.
[[nodiscard]] std::string deletion_of(std::uint64_t token);

// `batch` goes to `offset`, and once it is on the disk, `head` to the file's beginning. So a crash
// leaves the file as it was or as it should be. If `offset` is the head's size, both replace the
// file.
struct KeptWrite {
  std::string head;
  std::uint64_t offset = 0;
  std::string batch;

  [[nodiscard]] bool is_whole() const { return offset == head.size(); }
};

// The batches of one file. The first that is appended replaces the file.
class KeptBatches {
 public:
  [[nodiscard]] KeptWrite append(const KeptContent& batch);
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

 private:
  std::uint64_t bytes_ = 0;
  TextHash hash_;
};

}  // namespace driftlock::cluster
