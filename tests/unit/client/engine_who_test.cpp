// Who has a lock, in words for people: descriptions of clients, full names of locks, and what a
// query with room for it tells.
#include "src/base/printable.hpp"
#include "src/client/blocking/answer_pages.hpp"
#include "src/wire/client_description.hpp"
#include "tests/unit/lock/engine_fixture.hpp"

namespace driftlock::test {
namespace engine_who_test {

class Who : public EngineFixture {
 protected:
  Status describe(const Client& client, const std::string& text, const std::string& key = "") {
    Request request;
    request.op = Op::kDescribe;
    request.key_length = static_cast<std::uint8_t>(key.size());
    std::copy(key.begin(), key.end(), request.key.begin());
    wire::as<wire::DescribeRequest>(request).text_bytes = text.size();
    std::vector<wire::More> more(text.size() / 95 + 1);
    for (std::size_t i = 0; i < text.size(); ++i) {
      more[i / 95].body[i % 95] = static_cast<std::uint8_t>(text[i]);
    }
    Reply reply;
    node_->handle_group(client.session, request, more, context(), reply);
    return reply.status;
  }
  LockClaims who(const Client& client, const std::string& key, std::size_t records = 13) {
    Request request;
    request.op = Op::kQuery;
    request.key_length = static_cast<std::uint8_t>(key.size());
    std::copy(key.begin(), key.end(), request.key.begin());
    std::vector<wire::More> more(records);
    client::Completion completion;
    Reply reply;
    node_->handle_group(client.session, request, more, context(), reply);
    completion.reply = reply;
    for (const wire::More& each : more) {
      completion.page.insert(completion.page.end(), each.body.begin(), each.body.end());
    }
    return claims_in(completion);
  }
};

TEST_F(Who, HoldsAndWaitsIsToldWithItsDescription) {
  Client a = open();
  Client b = open();
  EXPECT_EQ(describe(a, "host=web1\nprocess=4711\nprogram=nightly.sh\ntext=for the release"),
            Status::kOk);
  const Reply held = acquire(a, "k");
  acquire(b, "k", kSecond);
  const LockClaims found = who(b, "k");
  EXPECT_EQ(found.holders, 1U);
  EXPECT_EQ(found.waiters, 1U);
  ASSERT_EQ(found.claimants.size(), 2U);
  EXPECT_EQ(found.claimants[0].token, held.token);
  EXPECT_EQ(found.claimants[0].description.for_people(),
            "nightly.sh, process 4711 on web1: for the release");
  EXPECT_EQ(found.claimants[1].kind, wire::ClaimantKind::kWaits);
  EXPECT_TRUE(found.claimants[1].description.empty());
  EXPECT_TRUE(who(b, "free").claimants.empty());
}

TEST_F(Who, IsToldAsFarAsThereIsRoom) {
  Client a = open();
  describe(a, "text=" + std::string(200, 'x'));
  for (int i = 0; i < 3; ++i) acquire(a, "k", 0, Mode::kShared);
  Client b = open();
  acquire(b, "k", 0, Mode::kShared);
  EXPECT_TRUE(who(b, "k", 1).claimants.size() <= 1U);
  EXPECT_EQ(who(b, "k").claimants.size(), 2U);
}

TEST_F(Who, ADescriptionEndsWithItsSession) {
  Client a = open(kSecond);
  describe(a, "host=web1");
  pass(10 * kSecond);
  Client b = open();
  acquire(b, "k");
  EXPECT_TRUE(who(b, "k").claimants.at(0).description.empty());
}

TEST_F(Who, NobodyGivesALockAnothersName) {
  Client a = open();
  const std::string name(100, 'n');
  EXPECT_EQ(describe(a, name, key_of_name(name)), Status::kOk);
  EXPECT_EQ(node_->descriptions().name_of(key_of_name(name)), name);
  EXPECT_EQ(describe(a, name + "x", key_of_name(name)), Status::kBadRequest);
  EXPECT_EQ(describe(a, "short", "key"), Status::kBadRequest);
  EXPECT_EQ(node_->descriptions().name_of("key"), "key");
}

TEST(LongName, KeepsWhatFitsAndNeverCutsACharacter) {
  const std::string fits(wire::kKeyBytesMax, 'n');
  EXPECT_EQ(key_of_name(fits), fits);
  EXPECT_EQ(key_of_name(fits + "n").size(), wire::kKeyBytesMax);
  EXPECT_NE(key_of_name(fits + "n"), key_of_name(fits + "m"));
  std::string keys;
  for (int i = 0; i < 40; ++i) keys += "\U0001F511";
  EXPECT_EQ(printable(key_of_name(keys)), key_of_name(keys));
}

TEST(Printable, EscapesWhatIsNoPlainText) {
  EXPECT_EQ(printable("nightly backup/\u00DCn\u00EFcode \u9375\U0001F511"),
            "nightly backup/\u00DCn\u00EFcode \u9375\U0001F511");
  EXPECT_EQ(printable("a\033[2J\nb\x7F"), "a\\x1b[2J\\nb\\x7f");
  EXPECT_EQ(printable("\xC2\x9B\xFF\xE2\x80\xAE"), "\\u009b\\xff\\u202e");
  EXPECT_EQ(printable("\xF0\x9F"), "\\xf0\\x9f");
}

TEST(ClientDescription, FitsWhatANodeTakes) {
  const ClientDescription said{"host", "1", std::string(500, 'p'), "two\nlines"};
  EXPECT_LE(said.lines().size(), wire::kDescriptionBytesMax);
  EXPECT_EQ(ClientDescription::of(said.lines()).text, "two lines");
  EXPECT_EQ(ClientDescription::of(said.lines()).host, "host");
  EXPECT_TRUE(ClientDescription::of("no lines of ours").empty());
}

}  // namespace engine_who_test
}  // namespace driftlock::test
