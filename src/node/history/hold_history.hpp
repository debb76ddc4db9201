// HoldHistory: who held which lock at this node, and copies of what the other nodes have recorded,
// which outlive those nodes. One thread reads the lcores' trails, and one fetches the copies. Its
// methods are for any control thread. It is stopped before the lcores.
#pragma once

#include <functional>
#include <list>
#include <mutex>
#include <thread>

#include "src/node/history/hold_book.hpp"
#include "src/node/history/trail_reader.hpp"
#include "src/node/threads/cluster_thread.hpp"

namespace driftlock {

class HoldHistory {
 public:
  struct Setup {
    const Lcores& lcores;
    std::size_t holds_max = 0;
    std::function<ClockReading()> now;
    std::function<void(const HoldRecord&)> log;  // of each beginning and end; may be empty
    ClusterThread* cluster = nullptr;            // null: the node is alone
    std::uint16_t node = 0;
    std::uint64_t start = 0;  // names this incarnation
  };

  explicit HoldHistory(Setup setup);

  void start();
  void stop();
  // Reads what the lcores have noted until now.
  void catch_up();
  // Gives a hold from the lock table its recorded beginning. False if there is no record of it.
  bool complete(HoldRecord& hold) const;
  // When a hold began at another node; kNever if it began here, or is not recorded.
  [[nodiscard]] Nanoseconds began_elsewhere(std::uint16_t namespace_id, std::string_view key,
                                            std::uint64_t token) const;
  // The encoded excerpts of this node's records and of its copies. `held`: from the lock table.
  [[nodiscard]] std::string select(const HoldQuery& query, const std::vector<HoldRecord>& held);
  // Answers another node's PeerTopic::kHistory.
  [[nodiscard]] std::string changes_for(const std::string& question);

 private:
  struct PeerBook {
    PeerBook(const cluster::NodeRecord& record, std::size_t holds_max)
        : node(record.id), start(record.start), book(holds_max) {}
    const std::uint16_t node;
    const std::uint64_t start;
    HoldBook book;
    std::uint64_t last_change = 0;
    Nanoseconds gone_ns = kNever;  // that incarnation has granted nothing since
  };

  void read_trails();
  void end_vanished_holds();
  [[nodiscard]] std::vector<PeerDesk::Errand> follow_peers(const ClusterReport& report);
  void fetch_copies();

  const Setup setup_;
  mutable std::mutex mutex_;  // guards what follows, and every HoldOwner in it
  std::vector<TrailReader> readers_;
  HoldBook own_;
  std::list<PeerBook> copies_;
  Nanoseconds complete_since_ns_ = kNever;
  Interval read_at_{kLongAgo, kLongAgo};
  Nanoseconds lossy_since_ns_ = kNever;  // own_ may lack the ends of holds since then
  std::jthread reading_;
  std::jthread copying_;
};

}  // namespace driftlock
