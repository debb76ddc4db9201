// A node copies a peer's records, and stops asking while the peer states that they are quiet.
#include "src/cluster/quiet.hpp"

#include <gtest/gtest.h>

#include <map>

#include "src/base/random.hpp"
#include "src/cluster/records/peer_message.hpp"

namespace driftlock::cluster {
namespace quiet_test {

constexpr Nanoseconds kTickNs = 50 * kMillisecond;

// One peer with one kind of records, one node that copies them, and the network between the two.
// The records' version is the number of changes. An answer brings up to three of them.
class Pair {
 public:
  explicit Pair(std::uint64_t seed) : random_(seed) {}

  void change() { changed_at_.push_back(now_ns_); }
  void tick() {
    now_ns_ += kTickNs;
    if (!sender_stalls) quiet_until_ = own_.look(changed_at_.size(), {now_ns_});
    const QuietKinds kinds = UpInstant{now_ns_} <= quiet_until_ ? 1 : 0;
    send([this, kinds, sent_ns = now_ns_] { peer_.heard(kinds, {sent_ns}); });
    while (!flying_.empty() && flying_.begin()->first <= now_ns_)
      flying_.extract(flying_.begin()).mapped()();
    if (!copier_stalls) copy();
  }
  void run(Nanoseconds span_ns) {
    for (Nanoseconds left_ns = span_ns; left_ns > 0; left_ns -= kTickNs) tick();
  }
  [[nodiscard]] bool is_copied() const { return copied_ == changed_at_.size(); }
  [[nodiscard]] Random& random() { return random_; }

  double loss = 0.0;
  Nanoseconds delay_max_ns = 0;
  bool sender_stalls = false;
  bool copier_stalls = false;
  std::uint64_t questions = 0;

 private:
  void send(std::function<void()> arrival) {
    if (random_.uniform() < loss) return;
    const auto delay_ns = static_cast<Nanoseconds>(random_.below(delay_max_ns + 1));
    flying_.emplace(now_ns_ + delay_ns, std::move(arrival));
  }

  void copy() {
    const QuietPeriod period = peer_.at({now_ns_})[0];
    if (pace_.is_complete(period)) {
      const bool lacks_a_change = !is_copied() && changed_at_[copied_] < period.through.ns;
      ASSERT_FALSE(lacks_a_change);
      return;
    }
    pace_.asked(period);
    if (now_ns_ < gives_up_ns_) return;
    gives_up_ns_ = now_ns_ + kSecond;
    const std::uint64_t last = std::min(changed_at_.size(), copied_ + 3);
    send([this, last, question = ++questions] {
      if (question != questions) return;
      gives_up_ns_ = 0;
      copied_ = last;
      pace_.answered(last);
    });
  }

  Random random_;
  Nanoseconds now_ns_ = 1000 * kSecond;
  std::multimap<Nanoseconds, std::function<void()>> flying_;
  std::vector<Nanoseconds> changed_at_;
  OwnQuiet own_;
  UpInstant quiet_until_;
  PeerQuiet peer_;
  CopyPace pace_;
  std::uint64_t copied_ = 0;
  Nanoseconds gives_up_ns_ = 0;
};

TEST(Quiet, NobodyAsksForRecordsThatDoNotChange) {
  Pair pair(1);
  pair.change();
  pair.run(4 * kSecond);
  ASSERT_TRUE(pair.is_copied());
  const std::uint64_t before = pair.questions;
  pair.run(60 * kSecond);
  EXPECT_EQ(pair.questions, before);
}

TEST(Quiet, TheNextMessageAfterAChangeCausesAQuestion) {
  Pair pair(1);
  pair.run(10 * kSecond);
  pair.change();
  pair.run(2 * kTickNs);
  EXPECT_TRUE(pair.is_copied());
}

TEST(Quiet, AChangeDuringAPartitionIsCopiedAlthoughThePeerIsQuietAgain) {
  Pair pair(1);
  pair.run(10 * kSecond);
  pair.loss = 1.0;
  pair.copier_stalls = true;
  pair.change();
  pair.run(10 * kSecond);
  pair.loss = 0.0;
  pair.run(kSecond);
  pair.copier_stalls = false;
  pair.run(2 * kTickNs);
  EXPECT_TRUE(pair.is_copied());
}

TEST(Quiet, NoFaultHidesAChange) {
  for (std::uint64_t seed = 1; seed <= 300 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Pair pair(seed);
    Random& random = pair.random();
    for (int phase = 0; phase < 40; ++phase) {
      pair.loss = std::array{0.0, 0.0, 0.9, 1.0}[random.below(4)];
      pair.delay_max_ns = random.below(3) == 0 ? 5 * kSecond : 0;
      pair.sender_stalls = random.below(5) == 0;
      pair.copier_stalls = random.below(3) == 0;
      for (std::uint64_t count = random.below(2) * random.below(9); count > 0; --count)
        pair.change();
      pair.run(static_cast<Nanoseconds>(random.below(8 * kSecond)));
    }
    pair.loss = 0.0;
    pair.delay_max_ns = 0;
    pair.sender_stalls = pair.copier_stalls = false;
    pair.run(20 * kSecond);
    EXPECT_TRUE(pair.is_copied());
  }
}

TEST(Quiet, EachKindHasItsOwnPeriod) {
  PeerQuiet peer;
  peer.heard(0b111, {kSecond});
  const QuietPeriods before = peer.at({kSecond});
  peer.heard(0b101, {2 * kSecond});
  const QuietPeriods after = peer.at({2 * kSecond});
  EXPECT_EQ(after[0].number, before[0].number);
  EXPECT_EQ(after[1].number, 0U);
  EXPECT_EQ(after[2].number, before[2].number);
  EXPECT_EQ(peer.at({5 * kSecond})[0].number, 0U);
}

TEST(Quiet, TheKindsTravelBesideTheOtherFlags) {
  const PeerMessage sent{.from = 1, .to = 2, .brings_kept = true, .quiet = 0b101};
  const auto read = read_peer_message(write(sent, {}), 2);
  ASSERT_TRUE(read.has_value());
  EXPECT_EQ(read->quiet, 0b101);
  EXPECT_TRUE(read->brings_kept);
  EXPECT_FALSE(read->retires || read->clock_was_set);
}

}  // namespace quiet_test
}  // namespace driftlock::cluster
