#include <gtest/gtest.h>

#include "src/cluster/kept/kept_file.hpp"
#include "src/cluster/kept/kept_record.hpp"
#include "src/cluster/records/bytes.hpp"

namespace driftlock::cluster {
namespace kept_formats_test {

using namespace std::string_literals;

// As the first version writes it.
const std::string kRecord =
    "DLS1\0"
    "\1\0\0\0\0\3\0\0"
    "\2\0\0\0\0\0\0\0"
    "secret!!"
    "\4\0\0\0\0\0\0\0"
    "\5\0\0\0\0\0\0\0"
    "\6\0\0\0\0\0\0\0"
    "\1\0\3\0\7\0"
    "\3\0job\3\0who\0\0\5\0value"s;

TEST(KeptFormats, ARecordOfTheFirstVersionOpens) {
  const StoredHold hold = decode_stored_hold(kRecord).value();
  EXPECT_EQ(hold.token, (3ULL << 40) + 1);
  EXPECT_EQ(hold.until_ns, 4);
  EXPECT_EQ(hold.permits_max, 3);
  EXPECT_EQ(hold.namespace_id, 7);
  EXPECT_EQ(hold.key.view(), "job");
  EXPECT_EQ(hold.value.view(), "value");
  EXPECT_EQ(encode(hold), kRecord);
  EXPECT_TRUE(decode_stored_hold(kRecord + "a later field").ok());
}

TEST(KeptFormats, AResumableHoldIsStoredWithAFalseEnd) {
  StoredHold hold = decode_stored_hold(kRecord).value();
  hold.resume_ns = 9;
  hold.highest_epoch = 3;
  std::string record = encode(hold);
  EXPECT_EQ(record.substr(29, 16), "\0\0\0\0\0\0\0\x60\x9\0\0\0\0\0\0\0"s);
  const StoredHold read = decode_stored_hold(record).value();
  EXPECT_EQ(std::tie(read.until_ns, read.length_ns, read.resume_ns, read.highest_epoch),
            std::tuple(4, 5, 9, 3U));
  mark_as_brought(record);
  EXPECT_EQ(decode_stored_hold(record)->resume_ns, 0);
}

TEST(KeptFormats, ARecordThatIsCutIsRefused) {
  for (std::size_t length = 0; length < kRecord.size(); ++length)
    EXPECT_FALSE(decode_stored_hold(kRecord.substr(0, length)).ok()) << length;
}

TEST(KeptFormats, AFileOfTheFirstVersionOpens) {
  const std::string body =
      "DLF1\1\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0"s + Writer().text(kRecord).take();
  const std::string file = body + Writer().put(TextHash().add(body).value()).take();
  EXPECT_EQ(decode_kept_content(file).value().records, std::vector{kRecord});
  EXPECT_EQ(decode_kept_content(file).value().written.up_ns, 3);
  for (std::size_t at = 0; at < file.size(); ++at)
    EXPECT_FALSE(decode_kept_content(file.substr(0, at)).ok()) << at;
}

TEST(KeptFormats, AFileThatIsChangedOrCutIsRefused) {
  const std::string file = encode(KeptContent{1, {2, 3}, {kRecord}});
  EXPECT_EQ(decode_kept_content(file + "half a batch").value().records, std::vector{kRecord});
  for (std::size_t at = 0; at < file.size(); ++at) {
    std::string changed = file;
    changed[at] ^= 1;
    EXPECT_FALSE(decode_kept_content(changed).ok()) << at;
    EXPECT_FALSE(decode_kept_content(file.substr(0, at)).ok()) << at;
  }
}

}  // namespace kept_formats_test
}  // namespace driftlock::cluster
