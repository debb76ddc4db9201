#include "src/node/threads/peer_desk.hpp"

#include <pthread.h>

#include <algorithm>
#include <chrono>

namespace driftlock {
namespace {

Nanoseconds desk_now_ns() {
  return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::nanoseconds(1);
}

}  // namespace

void PeerDesk::start(Answerer answerer) {
  thread_ = std::jthread([this, answerer = std::move(answerer)](const std::stop_token& stopping) {
    pthread_setname_np(pthread_self(), "answers");
    std::unique_lock lock(mutex_);
    std::optional<cluster::InquiryPart> question;
    const auto has_question = [&] { return (question = inquiries_.next_question()).has_value(); };
    while (asked_.wait(lock, stopping, has_question) && !stopping.stop_requested()) {
      lock.unlock();
      std::string answer = answerer(question->peer, static_cast<PeerTopic>(question->bytes.front()),
                                    question->bytes.substr(1));
      lock.lock();
      inquiries_.answer(*question, std::move(answer));
      wake_();
    }
  });
}

void PeerDesk::stop() {
  thread_ = {};
  const std::lock_guard lock(mutex_);
  has_stopped_ = true;
  answered_.notify_all();
}

std::map<cluster::NodeId, std::string> PeerDesk::ask(PeerTopic topic,
                                                     const std::vector<Errand>& errands) {
  std::map<cluster::NodeId, std::uint64_t> ids;
  for (const Errand& each : errands) ids[each.node] = begin(topic, each);
  std::unique_lock lock(mutex_);
  answered_.wait_for(lock, std::chrono::seconds(3), [&] {
    return has_stopped_ || std::ranges::all_of(ids, [this](const auto& each) {
             return inquiries_.has_ended(each.second);
           });
  });
  std::map<cluster::NodeId, std::string> answers;
  for (const auto& [node, id] : ids) answers[node] = inquiries_.take_answer(id);
  return answers;
}

std::uint64_t PeerDesk::begin(PeerTopic topic, const Errand& errand) {
  const std::lock_guard lock(mutex_);
  wake_();
  return inquiries_.ask(errand.node, static_cast<char>(topic) + errand.question, errand.seems_alive,
                        desk_now_ns());
}

std::optional<std::string> PeerDesk::take(std::uint64_t id) {
  const std::lock_guard lock(mutex_);
  return inquiries_.has_ended(id) ? std::optional(inquiries_.take_answer(id)) : std::nullopt;
}

bool PeerDesk::bears_replay(const cluster::InquiryPart& part) {
  // Topic kAdmin, then {"command": ...} in MessagePack.
  return part.is_answer || part.bytes == "A\201\247command\247digests" ||
         part.bytes == "A\201\247command\250settings";
}

void PeerDesk::received(const cluster::InquiryPart& part) {
  const std::lock_guard lock(mutex_);
  inquiries_.received(part, desk_now_ns());
  if (!part.is_answer) asked_.notify_one();
}

std::vector<cluster::InquiryPart> PeerDesk::turn() {
  const std::lock_guard lock(mutex_);
  answered_.notify_all();
  return inquiries_.turn(desk_now_ns());
}

}  // namespace driftlock
