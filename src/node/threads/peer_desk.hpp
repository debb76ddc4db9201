// PeerDesk: lets control threads ask the other nodes, and answers theirs in a thread of its own.
// The cluster thread only carries the datagrams, so that no question delays an ownership lease.
#pragma once

#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <thread>

#include "src/cluster/inquiries.hpp"

namespace driftlock {

// The first byte of a question.
enum class PeerTopic : char { kAdmin = 'A', kHistory = 'H', kRuns = 'R' };

class PeerDesk {
 public:
  using Answerer = std::function<std::string(cluster::NodeId, PeerTopic, const std::string&)>;
  struct Errand {
    cluster::NodeId node = 0;
    bool seems_alive = true;
    std::string question;
  };

  // `wake` makes the cluster thread call turn() soon.
  PeerDesk(std::uint64_t seed, std::function<void()> wake)
      : wake_(std::move(wake)), inquiries_(seed) {}

  void start(Answerer answerer);
  // No question is answered or waited for afterwards.
  void stop();
  // Asks all at once, for 3 s at most. The answer of a silent node is empty.
  [[nodiscard]] std::map<cluster::NodeId, std::string> ask(PeerTopic topic,
                                                           const std::vector<Errand>& errands);
  // Like ask(), without waiting. take() returns nothing while the question is under way.
  [[nodiscard]] std::uint64_t begin(PeerTopic topic, const Errand& errand);
  [[nodiscard]] std::optional<std::string> take(std::uint64_t id);

  // caller: the cluster thread.
  // Whether the part may be taken from an incarnation that is not on record, and so may be a
  // replay. An answer fits only its own question, and a question for the settings changes nothing.
  [[nodiscard]] static bool bears_replay(const cluster::InquiryPart& part);
  void received(const cluster::InquiryPart& part);
  [[nodiscard]] std::vector<cluster::InquiryPart> turn();

 private:
  const std::function<void()> wake_;
  std::mutex mutex_;  // guards what follows
  cluster::Inquiries inquiries_;
  bool has_stopped_ = false;
  std::condition_variable answered_;
  std::condition_variable_any asked_;
  std::jthread thread_;
};

}  // namespace driftlock
