#include "src/node/history/hold_lines.hpp"
#include "src/node/history/hold_story.hpp"
#include "tests/unit/lock/engine_fixture.hpp"

namespace driftlock::test {
namespace hold_history_test {

HoldRecord step(const std::string& key, std::uint64_t token, HoldStep what, Nanoseconds at_ms,
                std::uint64_t session = 1) {
  HoldEvent event;
  event.at = Interval::around(at_ms * kMillisecond, kMicrosecond);
  event.token = token;
  event.step = what;
  event.permits = event.permits_max = kRwPermits;
  HoldRecord hold = record_of(event, std::make_shared<HoldOwner>(HoldOwner{1, session}));
  hold.key = key;
  return hold;
}

void note(HoldBook& book, HoldRecord hold) {
  book.note(hold);
}

void hold(HoldBook& book, const std::string& key, Nanoseconds from_ms, Nanoseconds to_ms,
          std::uint64_t session = 1) {
  note(book, step(key, from_ms, HoldStep::kGranted, from_ms, session));
  note(book, step(key, from_ms, HoldStep::kReleased, to_ms, session));
  book.set_known_until((to_ms + 1) * kMillisecond);
}

HoldQuery at(Nanoseconds ms) {
  HoldQuery query;
  query.time = {ms * kMillisecond, ms * kMillisecond};
  return query;
}

TEST(HoldBook, ARunEndsWithAnotherSessionALongHoldOrAPause) {
  HoldBook book(100);
  for (const int from_ms : {10, 12, 14}) hold(book, "a", from_ms, from_ms + 1);
  hold(book, "a", 16, 17, 2);
  hold(book, "a", 18, 19);
  hold(book, "a", 20, 40);
  for (const int from_ms : {41, 43, 500}) hold(book, "a", from_ms, from_ms + 1);
  std::vector<std::uint32_t> counts;
  for (const auto& each : join_excerpts({book.select({})}, {}).holds)
    counts.push_back(each.hold.count);
  EXPECT_EQ(counts, (std::vector<std::uint32_t>{3, 1, 1, 1, 2, 1}));
}

TEST(HoldStory, TrimmedExcerptsTellTheSameStory) {
  std::array<HoldBook, 3> books{HoldBook(500), HoldBook(500), HoldBook(500)};
  for (std::size_t i = 1; i <= 90; ++i) {
    const auto from_ms = static_cast<Nanoseconds>(1000 * i);
    hold(books[i * i % 7 % 3], std::to_string(i), from_ms, from_ms + 20'000);
  }
  for (HoldQuery query : {HoldQuery(), at(50'000)}) {
    for (query.limit = 1; query.limit < 100; ++query.limit) {
      std::vector<HoldExcerpt> whole;
      std::vector<HoldExcerpt> trimmed;
      HoldQuery rest = query;
      for (std::size_t i = 0; i < books.size(); ++i) {
        whole.emplace_back(books[i].select(query)).start = i;
        trimmed.emplace_back(books[i].select(rest)).start = i;
        trim_excerpts(trimmed, rest);
      }
      const HoldStory wanted = join_excerpts(whole, query);
      const HoldStory told = join_excerpts(trimmed, query);
      const auto token = [](const HoldStory::Whole& each) { return each.hold.token; };
      ASSERT_TRUE(std::ranges::equal(told.holds, wanted.holds, {}, token, token)) << query.limit;
      ASSERT_EQ(told.is_truncated, wanted.is_truncated);
      ASSERT_LE(trimmed[0].holds.size() + trimmed[1].holds.size() + trimmed[2].holds.size(),
                query.limit);
    }
  }
}

TEST(HoldBook, ShortHoldsPushOutOnlyShortOnesAndEveryMissingOneIsInAGap) {
  HoldBook book(50);
  HoldBook copy(50);
  hold(book, "long", 1, 2000);
  std::uint64_t change = 0;
  for (int i = 1; i <= 200; ++i) {
    hold(book, std::to_string(i), 3000L * i, 3000L * i + 20);
    if (i % 5 != 0) continue;
    const HoldExcerpt changes = decode_excerpts(encode({book.changes_after(change, 3)})).at(0);
    copy.copy(changes);
    change = changes.last_change;
  }
  EXPECT_EQ(book.select({}).holds.size(), 51U);
  for (const HoldBook* each : {&book, &copy}) {
    EXPECT_EQ(each->select(at(1000)).holds.size(), 1U);
    for (int i = 1; i <= 200; ++i) {
      const HoldQuery query = at(3000 * i + 10);
      const HoldExcerpt found = each->select(query);
      const auto covers = [&](const HistoryGap& gap) { return gap.time.overlaps(query.time); };
      EXPECT_TRUE(found.holds.size() == 1 || std::ranges::any_of(found.gaps, covers)) << i;
    }
  }
}

TEST(HoldBook, ABacklogIsCopiedWholeAndInOrderInBatchesOfAnySize) {
  HoldBook book(100);
  std::vector<std::string> keys;
  for (Nanoseconds i = 1; i <= 20; ++i) {
    const std::string& key = keys.emplace_back(std::to_string(i));
    note(book, step(key, i, HoldStep::kGranted, i, 1));
    if (i % 3 == 0) note(book, step(key, i, HoldStep::kReleased, i + 2000, 1));
  }
  for (std::size_t batch = 1; batch <= 21; ++batch) {
    std::vector<std::string> copied;
    HoldExcerpt changes;
    do {
      changes = book.changes_after(changes.last_change, batch);
      ASSERT_LE(changes.holds.size(), batch);
      for (const HoldRecord& each : changes.holds) copied.push_back(each.key);
    } while (changes.is_truncated);
    EXPECT_EQ(copied, keys) << batch;
  }
}

TEST(HoldBook, ABusyNamespacePushesOutOnlyItsOwnHolds) {
  for (const HoldStep what : {HoldStep::kGranted, HoldStep::kReleased, HoldStep::kExpired}) {
    HoldBook book(50);
    for (int i = 1; i <= 500; ++i) {
      HoldRecord record = step(std::to_string(i), i, what, 1000L * i);
      record.namespace_id = i % 50 == 1 ? 2 : 1;
      book.note(record);
    }
    const std::vector<HoldRecord> holds = book.select({}).holds;
    EXPECT_EQ(holds.size(), 50U);
    EXPECT_EQ(std::ranges::count(holds, 2, &HoldRecord::namespace_id), 10);
  }
}

TEST(HoldStory, AHoldAtADeadNodeEndsWhereItWasReclaimedOrBeforeTheNextOne) {
  HoldBook dead(10);
  HoldBook heir(10);
  note(dead, step("kept", 1, HoldStep::kGranted, 100));
  note(dead, step("lost", 2, HoldStep::kGranted, 101));
  note(heir, step("kept", 1, HoldStep::kResumed, 500));
  note(heir, step("kept", 1, HoldStep::kExpired, 600));
  hold(heir, "lost", 700, 800);
  const auto states_at = [&](Nanoseconds ms, const char* key = "") {
    HoldQuery query = at(ms);
    query.key = key;
    HoldExcerpt copy = dead.select(query);
    copy.node = 3;
    copy.is_copy = true;
    std::string states;
    for (const auto& each : join_excerpts({copy, heir.select(query)}, query).holds)
      states += each.hold.key + " " + to_string(each.hold.step) + ";";
    return states;
  };
  EXPECT_EQ(states_at(550), "kept expired;lost unknown;");
  EXPECT_EQ(states_at(750), "lost released;");
  EXPECT_EQ(states_at(900, "lost"), "");
}

TEST(HoldExcerpt, DamagedBytesAreRefused) {
  HoldBook book(10);
  hold(book, "a", 1, 2);
  const std::string bytes = encode({book.select({})});
  EXPECT_EQ(encode(decode_excerpts(bytes)), bytes);
  for (std::size_t size = 0; size < bytes.size(); ++size)
    EXPECT_TRUE(decode_excerpts(bytes.substr(0, size)).empty());
}

TEST(HoldRecord, EveryEndOutlastsAFileAndTheWayToAPeer) {
  for (auto what = HoldStep::kUnknown;
       std::string(to_string(what)) != "unknown" || what == HoldStep::kUnknown;
       what = static_cast<HoldStep>(static_cast<int>(what) + 1)) {
    HoldRecord hold = step("job", 1, what, 100);
    if (is_explained(what)) hold.explain_end("a cause", "a successor");
    const std::optional<HistoryLine> line =
        read_line(write_line({.kind = HistoryLine::Kind::kHold, .hold = hold}, ""));
    ASSERT_TRUE(line);
    EXPECT_EQ(line->hold.step, what);
    HoldExcerpt excerpt;
    excerpt.holds = {line->hold};
    const HoldRecord copy = decode_excerpts(encode({excerpt})).at(0).holds.at(0);
    EXPECT_EQ(copy.step, what);
    EXPECT_EQ(copy.cause(), is_explained(what) ? "a cause" : "");
  }
}

TEST(HoldStory, AHoldOutlastsItsEndAtANodeThatWasCutOff) {
  HoldBook cut_off(10);
  HoldBook heir(10);
  note(cut_off, step("job", 1, HoldStep::kGranted, 100));
  note(cut_off, step("job", 1, HoldStep::kNotServed, 600));
  note(heir, step("job", 1, HoldStep::kResumed, 500));
  HoldExcerpt first = cut_off.select({});
  first.node = 3;
  const HoldStory story = join_excerpts({first, heir.select({})}, {});
  ASSERT_EQ(story.holds.size(), 1U);
  EXPECT_STREQ(to_string(story.holds[0].hold.step), "held");
}

class HoldTrailTest : public EngineFixture {};

TEST_F(HoldTrailTest, AFloodLeavesRoomForAHoldThatExpires) {
  EngineOptions options = small_options();
  options.has_trail = true;
  restart(options);
  Client stuck = open(5 * kSecond);
  Client busy = open(60 * kSecond);
  const std::uint64_t token = acquire(stuck, "stuck").token;
  for (std::uint32_t i = 0; i < HoldTrail::kEvents; ++i)
    release(busy, "hot", acquire(busy, "hot").token);
  pass(10 * kSecond);
  std::vector<HoldEvent> events;
  node_->trail().take(events);
  EXPECT_EQ(events.size() + node_->trail().dropped(), 2 * HoldTrail::kEvents + 2);
  EXPECT_EQ(events.back().token, token);
  EXPECT_EQ(events.back().step, HoldStep::kExpired);
}

TEST_F(HoldTrailTest, AFloodLeavesRoomForTheEndOfARecordedHold) {
  EngineOptions options = small_options();
  options.has_trail = true;
  restart(options);
  Client client = open(60 * kSecond);
  const std::uint64_t token = acquire(client, "short").token;
  for (std::uint32_t i = 0; i < HoldTrail::kEvents; ++i) {
    pass(kMicrosecond);
    release(client, "hot", acquire(client, "hot").token);
  }
  release(client, "short", token);
  std::vector<HoldEvent> events;
  node_->trail().take(events);

  EXPECT_GT(node_->trail().dropped(), 0U);
  EXPECT_EQ(events.back().token, token);
  EXPECT_EQ(2 * std::ranges::count(events, HoldStep::kReleased, &HoldEvent::step),
            std::ssize(events));
}

}  // namespace hold_history_test
}  // namespace driftlock::test
