// A node's copy of the kept locks follows the coordinator, but not into a loss.
#include "src/cluster/kept/kept_copies.hpp"

#include <gtest/gtest.h>

#include "src/cluster/kept/kept_record.hpp"

namespace driftlock::cluster {
namespace kept_copies_test {

class Copies : public testing::Test {
 protected:
  using Tokens = std::vector<std::uint64_t>;

  KeyValue pair_of(std::uint64_t token, Nanoseconds until_ns = kSecond) {
    StoredHold hold;
    hold.token = token;
    hold.permits = hold.permits_max = 1;
    hold.until_ns = until_ns;
    hold.key.assign("job");
    return {keys_.kept(0, token), encode(hold), ++revision_};
  }
  void watch(std::vector<KeyValue> written, std::vector<std::string> deleted = {}) {
    CoordinatorAnswer answer;
    answer.read = std::move(written);
    answer.deleted = std::move(deleted);
    copies_.answered(answer);
  }
  void begin_watch() {
    CoordinatorAnswer answer;
    answer.begins_watch = true;
    copies_.answered(answer);
  }
  // Answers the request that is due, and returns the first key that it has asked for.
  std::string page(std::vector<KeyValue> pairs) {
    const CoordinatorRequest request = copies_.step(now_ns_ += kSecond).value();
    CoordinatorAnswer answer;
    answer.id = request.id;
    answer.reached = true;
    answer.revision = revision_;
    answer.read = std::move(pairs);
    copies_.answered(answer);
    return request.first_key_of(keys_.kept());
  }
  Tokens take() {
    Tokens tokens;
    for (const std::string& record : copies_.take())
      tokens.push_back(decode_stored_hold(record)->token);
    return tokens;
  }

  const StoreKeys keys_{"/"};
  KeptCopies copies_{keys_, 2};
  std::int64_t revision_ = 0;
  Nanoseconds now_ns_ = 0;
};

TEST_F(Copies, TheyFollowTheWatch) {
  watch({pair_of(1), pair_of(2), pair_of(3), pair_of(4, 0)});
  watch({pair_of(3, 0)}, {keys_.kept(0, 1)});
  EXPECT_EQ(take(), Tokens{2});
}

TEST_F(Copies, ANewWatchReadsWhatItHasMissed) {
  watch({pair_of(1)});
  begin_watch();
  EXPECT_EQ(page({pair_of(2), pair_of(3)}), keys_.kept());
  watch({pair_of(5)}, {keys_.kept(0, 4)});
  EXPECT_EQ(page({pair_of(4)}), keys_.kept(0, 3) + '\0');
  EXPECT_FALSE(copies_.step(now_ns_ + kSecond));
  EXPECT_EQ(take(), (Tokens{2, 3, 5}));
}

TEST_F(Copies, AnEmptiedCoordinatorRemovesNone) {
  begin_watch();
  page({pair_of(1)});
  begin_watch();
  revision_ = 0;
  page({});
  EXPECT_EQ(take(), Tokens{1});
}

TEST_F(Copies, ADeletionOfAllKeysRemovesNone) {
  watch({pair_of(1)});
  watch({}, {keys_.kept(0, 1), keys_.map()});
  begin_watch();
  page({});
  EXPECT_EQ(take(), Tokens{1});
}

}  // namespace kept_copies_test
}  // namespace driftlock::cluster
