#include <gtest/gtest.h>

#include <random>

#include "src/cluster/inquiries.hpp"

namespace driftlock::cluster {
namespace cluster_inquiries_test {

// Node 1 asks node 2.
class InquiriesTest : public testing::Test {
 protected:
  // The network loses one datagram in ten, doubles one, and carries `datagrams_left_`.
  std::string ask(const std::string& question, const std::string& answer) {
    const std::uint64_t id = asker_.ask(2, question, true, now_ns_);
    for (; !asker_.has_ended(id); now_ns_ += kMillisecond) {
      carry(asker_, 1, answerer_);
      while (const auto heard = answerer_.next_question()) {
        worked_on_.push_back(heard->bytes);
        answerer_.answer(*heard, answer);
      }
      carry(answerer_, 2, asker_);
    }
    return asker_.take_answer(id);
  }

  void carry(Inquiries& from, NodeId sender, Inquiries& to) {
    for (const InquiryPart& part : from.turn(now_ns_)) {
      const auto datagram = write(part, sender, {});
      ASSERT_TRUE(is_between_nodes(datagram));
      EXPECT_FALSE(read_inquiry_part(datagram, 3));
      const auto fate = random_() % 10;
      for (int copies = fate == 0   ? 0
                        : fate == 1 ? 2
                                    : 1;
           copies > 0 && datagrams_left_-- > 0; --copies)
        to.received(read_inquiry_part(datagram, part.peer).value(), now_ns_);
    }
  }

  Inquiries asker_{100};
  Inquiries answerer_{200};
  std::mt19937 random_{1};
  Nanoseconds now_ns_ = 0;
  int datagrams_left_ = 1'000'000;
  std::vector<std::string> worked_on_;
};

TEST_F(InquiriesTest, AnAnswerArrivesWholeAndIsMadeOnce) {
  for (const std::size_t size : {1U, 1128U, 1129U, 16U * 1128U, 100'000U}) {
    std::string answer;
    while (answer.size() < size) answer += static_cast<char>(random_());
    worked_on_.clear();
    EXPECT_EQ(ask("who?", answer), answer);
    EXPECT_EQ(worked_on_, std::vector<std::string>{"who?"});
  }
}

TEST_F(InquiriesTest, HalfAnAnswerIsNoneAndASilentNodeIsNotWaitedForAgain) {
  datagrams_left_ = 10;
  EXPECT_EQ(ask("who?", std::string(100'000, 'x')), "");
  const Nanoseconds first_ns = now_ns_;
  EXPECT_EQ(ask("who?", "me"), "");
  EXPECT_LT(now_ns_ - first_ns, first_ns / 5);
}

TEST_F(InquiriesTest, AQuestionMustFitADatagram) {
  EXPECT_EQ(ask(std::string(InquiryPart::kBytesMax, 'q'), "yes"), "yes");
  EXPECT_EQ(ask(std::string(InquiryPart::kBytesMax + 1, 'q'), "yes"), "");
}

}  // namespace cluster_inquiries_test
}  // namespace driftlock::cluster
