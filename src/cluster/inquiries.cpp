#include "src/cluster/inquiries.hpp"

#include <algorithm>
#include <utility>

#include "src/wire/generated/peer_records.hpp"

namespace driftlock::cluster {
namespace {

constexpr std::uint8_t kQuestionOp = 13;
constexpr std::uint8_t kAnswerOp = 14;
constexpr std::size_t kPullBytes = 16 * InquiryPart::kBytesMax;
constexpr std::size_t kQuestionsKeptMax = 4096;
constexpr Nanoseconds kPullAgainNs = 40 * kMillisecond;
constexpr Nanoseconds kPeerPatienceNs = kSecond;
constexpr Nanoseconds kSilentPeerPatienceNs = 100 * kMillisecond;
constexpr Nanoseconds kInquiryMaxNs = 2500 * kMillisecond;

using wire::InquiryHead;
static_assert(sizeof(InquiryHead) + InquiryPart::kBytesMax ==
              wire::kOpsSentMax * wire::kRecordBytes);

}  // namespace

std::vector<std::uint8_t> write(const InquiryPart& part, NodeId self, const ClockReading& now) {
  const std::size_t records =
      (sizeof(InquiryHead) + part.bytes.size() - 1) / wire::kRecordBytes + 1;
  std::vector<std::uint8_t> out(wire::datagram_bytes(records));
  wire::store(out.data(), peer_header(self, 0, 0, records, now));
  std::uint8_t* const body = wire::record(out.data(), 0);
  wire::store(body, InquiryHead{.op = part.is_answer ? kAnswerOp : kQuestionOp,
                                .from = self,
                                .to = part.peer,
                                .length = static_cast<std::uint16_t>(part.bytes.size()),
                                .id = part.id,
                                .offset = part.offset,
                                .total = part.total});
  std::ranges::copy(part.bytes, body + sizeof(InquiryHead));
  return out;
}

std::optional<InquiryPart> read_inquiry_part(std::span<const std::uint8_t> datagram, NodeId self) {
  const std::uint8_t* const body = wire::record(datagram.data(), 0);
  const auto head = wire::load<InquiryHead>(body);
  if ((head.op != kQuestionOp && head.op != kAnswerOp) || head.to != self ||
      wire::datagram_bytes(0) + sizeof(head) + head.length > datagram.size()) {
    return std::nullopt;
  }
  return InquiryPart{
      head.op == kAnswerOp, head.from,  head.id,
      head.offset,          head.total, {body + sizeof(head), body + sizeof(head) + head.length}};
}

std::uint64_t Inquiries::ask(NodeId peer, std::string question, bool seems_alive,
                             Nanoseconds now_ns) {
  OwnQuestion& asked = asked_[++last_id_];
  asked.has_ended = question.size() > InquiryPart::kBytesMax;
  asked.request = {.peer = peer, .id = last_id_, .bytes = std::move(question)};
  asked.began_ns = asked.repeats_ns = now_ns;
  asked.gives_up_ns =
      now_ns + (seems_alive && !silent_.contains(peer) ? kPeerPatienceNs : kSilentPeerPatienceNs);
  return last_id_;
}

std::string Inquiries::take_answer(std::uint64_t id) {
  OwnQuestion asked = std::move(asked_.extract(id).mapped());
  return asked.has_ended ? std::move(asked.answer) : "";
}

std::optional<InquiryPart> Inquiries::next_question() {
  for (auto& [name, heard] : heard_) {
    if (!heard.question.empty())
      return InquiryPart{
          .peer = name.first, .id = name.second, .bytes = std::exchange(heard.question, "")};
  }
  return std::nullopt;
}

void Inquiries::answer(const InquiryPart& question, std::string answer) {
  const auto heard = heard_.find({question.peer, question.id});
  if (heard == heard_.end() || answer.size() > kAnswerBytesMax) return;
  heard->second.answer = std::move(answer);
  send_answer(question, heard->second.answer);
}

void Inquiries::send_answer(const InquiryPart& request, const std::string& answer) {
  const auto total = static_cast<std::uint32_t>(answer.size());
  if (total == 0) out_.push_back({true, request.peer, request.id, 0, 0, ""});
  const std::size_t end = std::min(answer.size(), request.offset + kPullBytes);
  for (std::uint32_t at = request.offset; at < end; at += InquiryPart::kBytesMax)
    out_.push_back(
        {true, request.peer, request.id, at, total, answer.substr(at, InquiryPart::kBytesMax)});
}

void Inquiries::take_question(const InquiryPart& part, Nanoseconds now_ns) {
  if (const auto known = heard_.find({part.peer, part.id}); known != heard_.end()) {
    known->second.heard_ns = now_ns;
    send_answer(part, known->second.answer);
  } else if (part.offset == 0 && heard_.size() < kQuestionsKeptMax) {
    heard_[{part.peer, part.id}] = {part.bytes, "", now_ns};
  }
}

void Inquiries::received(const InquiryPart& part, Nanoseconds now_ns) {
  silent_.erase(part.peer);
  if (!part.is_answer) return take_question(part, now_ns);
  const auto found = asked_.find(part.id);
  if (found == asked_.end()) return;
  OwnQuestion& asked = found->second;
  if (asked.has_ended || asked.request.peer != part.peer || part.total > kAnswerBytesMax) return;
  asked.gives_up_ns = std::min(now_ns + kPeerPatienceNs, asked.began_ns + kInquiryMaxNs);
  if (part.total == 0 || part.offset != asked.answer.size()) return;
  asked.answer += part.bytes;
  asked.has_ended = asked.answer.size() >= part.total;
  if (asked.answer.size() >= asked.request.offset + kPullBytes) asked.repeats_ns = now_ns;
}

std::vector<InquiryPart> Inquiries::turn(Nanoseconds now_ns) {
  for (auto& [id, asked] : asked_) {
    if (asked.has_ended) continue;
    if (now_ns >= asked.gives_up_ns) {
      asked.has_ended = true;
      asked.answer.clear();
      silent_.insert(asked.request.peer);
    } else if (now_ns >= asked.repeats_ns) {
      asked.repeats_ns = now_ns + kPullAgainNs;
      asked.request.offset = static_cast<std::uint32_t>(asked.answer.size());
      out_.push_back(asked.request);
    }
  }
  std::erase_if(heard_, [now_ns](const auto& each) {
    return now_ns - each.second.heard_ns > 2 * kInquiryMaxNs;
  });
  return std::exchange(out_, {});
}

}  // namespace driftlock::cluster
