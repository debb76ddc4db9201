// Inquiries: questions that a node asks other nodes for its operator, and their answers. Both are
// opaque bytes here, and travel through PeerChannel. docs/protocol.md, "Between nodes".
//
// The asker pulls an answer a few datagrams at a time, so that it never crowds out a promise.
// Invariant: a question is worked on once, however often it is repeated. Times are of a clock that
// never steps.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "src/cluster/records/peer_message.hpp"

namespace driftlock::cluster {

struct InquiryPart {
  static constexpr std::size_t kBytesMax = wire::kOpsSentMax * wire::kRecordBytes - 24;

  bool is_answer = false;
  NodeId peer = 0;  // the other node
  std::uint64_t id = 0;
  std::uint32_t offset = 0;  // in the answer: of `bytes`, or of what the asker wants next
  std::uint32_t total = 0;   // the answer's length; 0: it is being worked on
  std::string bytes;
};

[[nodiscard]] std::vector<std::uint8_t> write(const InquiryPart& part, NodeId self,
                                              const ClockReading& now);
// Takes any datagram that PeerChannel has admitted.
[[nodiscard]] std::optional<InquiryPart> read_inquiry_part(std::span<const std::uint8_t> datagram,
                                                           NodeId self);

class Inquiries {
 public:
  static constexpr std::size_t kAnswerBytesMax = 16U << 20U;

  // `first_id` is random, so that a restarted node does not get an answer to an old question.
  explicit Inquiries(std::uint64_t first_id) : last_id_(first_id) {}

  // Returns the question's id. A question that is too long ends at once, without an answer.
  std::uint64_t ask(NodeId peer, std::string question, bool seems_alive, Nanoseconds now_ns);
  [[nodiscard]] bool has_ended(std::uint64_t id) const { return asked_.at(id).has_ended; }
  // Forgets the question. The result is empty if no whole answer came.
  [[nodiscard]] std::string take_answer(std::uint64_t id);

  // The next question of another node. It must get an answer().
  [[nodiscard]] std::optional<InquiryPart> next_question();
  void answer(const InquiryPart& question, std::string answer);

  void received(const InquiryPart& part, Nanoseconds now_ns);
  // Repeats or gives up what is due, and returns what is to be sent.
  [[nodiscard]] std::vector<InquiryPart> turn(Nanoseconds now_ns);

 private:
  struct OwnQuestion {
    InquiryPart request;
    std::string answer;
    Nanoseconds began_ns = 0;
    Nanoseconds gives_up_ns = 0;
    Nanoseconds repeats_ns = 0;
    bool has_ended = false;
  };
  struct PeerQuestion {
    std::string question;  // empty once it is worked on
    std::string answer;
    Nanoseconds heard_ns = 0;
  };

  void take_question(const InquiryPart& part, Nanoseconds now_ns);
  void send_answer(const InquiryPart& request, const std::string& answer);

  std::uint64_t last_id_;
  std::map<std::uint64_t, OwnQuestion> asked_;
  std::map<std::pair<NodeId, std::uint64_t>, PeerQuestion> heard_;
  std::set<NodeId> silent_;  // did not answer the last question
  std::vector<InquiryPart> out_;
};

}  // namespace driftlock::cluster
