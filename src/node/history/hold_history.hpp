// HoldHistory: who held which lock at this node, and copies of what the other nodes have recorded,
// which outlive those nodes. Its own thread reads and writes the files. Its methods are for any
// control thread. It is stopped before the lcores.
#pragma once

#include <functional>
#include <future>
#include <list>
#include <mutex>
#include <thread>

#include "src/base/token_bucket.hpp"
#include "src/node/history/hold_book.hpp"
#include "src/node/history/hold_journal.hpp"
#include "src/node/history/trail_reader.hpp"
#include "src/node/threads/cluster_thread.hpp"
#include "src/node/threads/copy_loop.hpp"

namespace driftlock {

class HoldHistory {
 public:
  struct Setup {
    const Lcores& lcores;
    std::size_t holds_max = 0;
    std::function<ClockReading()> now;
    std::function<void(const HoldRecord&)> log;  // of each beginning and end; may be empty
    std::uint16_t node = 0;
    std::uint64_t start = 0;           // names this incarnation
    std::string directory{};           // of the files
    std::uint64_t disk_bytes_max = 0;  // 0: there are no files
  };

  explicit HoldHistory(Setup setup);

  void start();
  void stop();
  // Call it every 50 ms, or the lcores' trails overflow.
  void turn();
  [[nodiscard]] CopyJob copy_job(const ClusterThread& cluster);
  // Reads what the lcores have noted until now.
  void catch_up();
  // Catches up, and returns a number that rises with each change of this node's records.
  [[nodiscard]] std::uint64_t last_change();
  // Gives a hold from the lock table its recorded beginning. False if there is no record of it.
  bool complete(HoldRecord& hold) const;
  // When a hold began at another node; kNever if it began here, or is not recorded.
  [[nodiscard]] Nanoseconds began_elsewhere(std::uint16_t namespace_id, std::string_view key,
                                            std::uint64_t token) const;
  // Waits briefly. Until this is true, select() lacks the holds of earlier incarnations.
  [[nodiscard]] bool has_read_files() const;
  // The encoded excerpts of this node's records and of its copies. `held`: from the lock table.
  [[nodiscard]] std::string select(const HoldQuery& query, const std::vector<HoldRecord>& held);
  // Answers another node's PeerTopic::kHistory.
  [[nodiscard]] std::string changes_for(const std::string& question);

 private:
  struct PeerBook {
    PeerBook(std::uint16_t its_node, std::uint64_t its_start, std::size_t holds_max)
        : node(its_node), start(its_start), book(holds_max) {}
    const std::uint16_t node;
    const std::uint64_t start;
    HoldBook book;
    std::uint64_t last_change = 0;
    cluster::CopyPace pace;
    Nanoseconds gone_ns = kNever;  // that incarnation has granted nothing since
    bool is_whole = false;         // it has ended in order, and nothing is missing at the end
    bool is_written = false;       // to the files of peers, since it has gone
  };

  void read_trails();
  void end_vanished_holds();
  [[nodiscard]] std::vector<PeerDesk::Errand> follow_peers(const ClusterReport& report);
  void take_copy(cluster::NodeId node, const std::string& bytes);
  void read_files();
  void write_files(bool is_last);
  void write_gone_peers(bool is_last);
  [[nodiscard]] HoldJournal journal_of_peer(std::uint16_t node, std::uint64_t start) const;

  const Setup setup_;
  // Of the thread for the files.
  HoldJournal journal_;
  std::uint64_t written_change_ = 0;
  TokenBucket further_batches_;
  std::string disk_trouble_;
  std::promise<void> reading_files_;
  const std::shared_future<void> files_read_ = reading_files_.get_future();

  mutable std::mutex mutex_;  // guards what follows, and every HoldOwner in it
  std::vector<TrailReader> readers_;
  HoldBook own_;
  std::list<PeerBook> copies_;
  std::list<PeerBook> earlier_;   // this node's earlier incarnations, from the files
  std::list<PeerBook> of_peers_;  // copies from the files
  Nanoseconds files_since_ns_ = kNever;
  Nanoseconds complete_since_ns_ = kNever;
  Interval read_at_{kLongAgo, kLongAgo};
  Nanoseconds lossy_since_ns_ = kNever;  // own_ may lack the ends of holds since then
  std::jthread writing_;
};

}  // namespace driftlock
