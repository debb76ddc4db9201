// KeptLoader: reads the kept locks of the slots that this node has gained, and loads them into the
// engines. Until then the engines grant nothing in those slots (SlotDuty::awaits_kept). Owned by
// the ClusterNode.
//
// Invariant: a slot is opened only by a read that began while the slot had its present epoch, and
// while no peer was awaited.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "src/cluster/kept/kept_deadlines.hpp"
#include "src/cluster/kept/kept_writer.hpp"
#include "src/cluster/notes.hpp"

namespace driftlock::cluster {

class KeptLoader {
 public:
  // The ids of its requests have this bit.
  static constexpr std::uint64_t kIdBit = std::uint64_t{1} << 62;

  KeptLoader(const Member& member, Engines& engines, const KeptWriter& writer,
             std::uint32_t page_keys)
      : member_(member),
        engines_(engines),
        writer_(writer),
        keys_{member.options().prefix},
        page_keys_(page_keys) {}

  // Call it after the engines have their duties under the member's map.
  [[nodiscard]] std::vector<CoordinatorRequest> step(const ClockReading& now);
  // Also takes the events of the watch.
  void answered(const CoordinatorAnswer& answer, const ClockReading& now);

  // A peer has said whether it has records that the coordinator lacks. No slot is opened before
  // they are written.
  void heard(const PeerMessage& message);
  [[nodiscard]] bool awaits_peers() const { return !bringers_.empty(); }

  // The records that are read and not loaded. A node that stops must save them with the engines'.
  [[nodiscard]] std::vector<std::string> unloaded() const;
  // Whether the node owns a slot of which it has read nothing.
  [[nodiscard]] bool has_unread_slots() const { return unread(true).any(); }

  [[nodiscard]] bool has_work() const { return !found_.empty() && !is_paused_; }
  [[nodiscard]] bool lacks_room() const { return lacks_room_; }
  [[nodiscard]] std::vector<Note> take_notes() { return std::exchange(notes_, {}); }

 private:
  using Epochs = std::map<std::uint16_t, std::uint32_t>;  // by slot
  struct Read {
    Epochs asked;
    std::vector<KeyValue> pairs;  // of the pages so far
    bool is_early = false;        // it began while a peer was awaited
  };
  struct Bringer {
    Nanoseconds since_ns = kLongAgo;  // its first word, or the last brought record
    Nanoseconds heard_ns = kLongAgo;
  };
  struct Found {
    std::uint32_t epoch = 0;
    std::vector<std::string> records;
    bool must_be_rewritten = false;
  };

  [[nodiscard]] bool owns(std::uint16_t slot, std::uint32_t epoch) const;
  [[nodiscard]] SlotSet unread(bool counts_early_reads) const;
  [[nodiscard]] std::vector<CoordinatorRequest> begin_reads(bool are_early);
  void take_events(const CoordinatorAnswer& answer);
  [[nodiscard]] CoordinatorRequest page_after(const CoordinatorAnswer& answer) const;
  void take_records(const Read& read);
  void take_brought();
  [[nodiscard]] bool must_wait(const ClockReading& now) const;
  void load_all(const ClockReading& now);
  void load(std::size_t lcore, const ClockReading& now);

  const Member& member_;
  Engines& engines_;
  const KeptWriter& writer_;
  const StoreKeys keys_;
  const std::uint32_t page_keys_;
  KeptDeadlines deadlines_;
  std::vector<CoordinatorRequest> next_pages_;
  std::map<std::uint64_t, Read> reads_;   // under way, by the id of the latest page
  std::map<std::uint16_t, Found> found_;  // by slot: read, and not loaded yet
  std::map<std::uint16_t, Found> early_;  // likewise, by early reads; only for unloaded()
  std::vector<std::string> brought_;      // by other nodes, as the watch has told
  std::map<NodeId, Bringer> bringers_;
  std::vector<Note> notes_;
  std::uint64_t last_id_ = kIdBit;
  Nanoseconds failed_at_ns_ = kLongAgo;
  std::uint16_t next_slot_ = 0;
  bool is_paused_ = false;
  bool is_failing_ = false;
  bool lacks_room_ = false;
};

}  // namespace driftlock::cluster
