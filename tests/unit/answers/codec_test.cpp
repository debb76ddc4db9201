// Questions and answers, written and read by their lists of fields.
#include "src/answers/codec.hpp"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "src/answers/clock.hpp"
#include "src/answers/locks.hpp"

namespace driftlock::admin {
namespace {

using nlohmann::json;

Holders one_lock(const std::string& key) {
  Holders answer;
  ShownLock& lock = answer.locks.emplace_back();
  lock.namespace_id = 7;
  lock.key = key;
  lock.holders.emplace_back().token = (std::uint64_t{1} << 62U) + 1;
  lock.holders.back().kept_for = KeptFor::kEarlyGrant;
  return answer;
}

TEST(CodecTest, BothEncodingsKeepEveryValue) {
  for (const Encoding encoding : {Encoding::kJson, Encoding::kMessagePack}) {
    for (const std::string& key :
         {std::string("a \"b\"\n\\ \u00e9"), std::string("\xff\0\x80", 3)}) {
      const Holders sent = one_lock(key);
      const auto read = read_answer<Holders>(write(value_of(sent), encoding), encoding);
      ASSERT_TRUE(read.ok()) << read.error().message;
      EXPECT_EQ(read->locks.at(0).key, key);
      EXPECT_EQ(write_json(value_of(read.value())), write_json(value_of(sent)));
    }
  }
}

TEST(CodecTest, JsonHasTheDocumentedCompanions) {
  const Holders sent = one_lock("job");
  const json lock = json::parse(write_json(
      value_of(sent), [](std::uint16_t id) { return id == 7 ? "team" : ""; }))["locks"][0];
  EXPECT_EQ(lock["namespace_name"], "team");
  EXPECT_EQ(lock["holders"][0]["token_text"], "4611686018427387905");
  EXPECT_EQ(lock["holders"][0]["kept_for"], "early grant");
  EXPECT_FALSE(lock.contains("queue") || lock.contains("key_bytes"));
}

TEST(CodecTest, AListSaysWhetherItIsComplete) {
  const auto is_complete = [](const auto& answer) {
    return json::parse(write_json(value_of(answer)))["complete"] == true;
  };
  Holders holders;
  EXPECT_TRUE(is_complete(holders));
  holders.note_incomplete("node 2 is silent");
  EXPECT_FALSE(is_complete(holders));
  PastClaims history;
  history.waits_truncated = true;
  EXPECT_FALSE(is_complete(history));
}

TEST(CodecTest, AnAbsentOrWrongFieldIsAnError) {
  for (const char* text : {R"({})", R"({"released":"3"})", R"({"released":-1})",
                           R"({"released":4294967296})", R"({"released":3)", "[]", ""}) {
    const auto read = read_answer<Released>(text, Encoding::kJson);
    ASSERT_FALSE(read.ok()) << text;
    EXPECT_EQ(read.error().code, ErrorCode::kNoAnswer) << text;
  }
}

TEST(CodecTest, AFieldOfALaterReleaseIsPassedOver) {
  const auto read =
      read_answer<Released>(R"({"later":{"released":[1,{}]},"released":3})", Encoding::kJson);
  ASSERT_TRUE(read.ok());
  EXPECT_EQ(read->released, 3U);
}

TEST(CodecTest, AnErrorKeepsItsCodeWhateverItsText) {
  for (const Encoding encoding : {Encoding::kJson, Encoding::kMessagePack}) {
    const auto read =
        read_answer<Released>(write(Error{"denied", ErrorCode::kNotHeld}, encoding), encoding);
    ASSERT_FALSE(read.ok());
    EXPECT_EQ(read.error().code, ErrorCode::kNotHeld);
    EXPECT_EQ(read.error().message, "denied");
  }
}

TEST(CodecTest, AnAnswerMayHaveAReasonOfItsOwn) {
  const Clocks clocks{.reason = "intervals"};
  const auto read = read_answer<Clocks>(write_json(value_of(clocks)), Encoding::kJson);
  ASSERT_TRUE(read.ok());
  EXPECT_EQ(read->reason, "intervals");
}

TEST(CodecTest, AQuestionNamesItsRow) {
  HoldersQuestion asked;
  asked.prefix = "job/";
  HoldersQuestion read;
  const auto has_unknown =
      read_question(write_json(value_of(named(asked))), Encoding::kJson, value_of(read));
  ASSERT_TRUE(has_unknown.ok());
  EXPECT_FALSE(has_unknown.value());
  EXPECT_EQ(read.prefix, "job/");
  EXPECT_EQ(find_question(read.command, read.action), &HoldersQuestion::kRow);
}

}  // namespace
}  // namespace driftlock::admin
