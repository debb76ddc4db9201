// Converts all that nodes tell each other between a node's steady time and the time of day, by the
// rules of steady_time.hpp. A field that holds a time must be listed in deadlines.cpp.
#pragma once

#include <map>
#include <optional>
#include <span>

#include "src/cluster/records/node_record.hpp"
#include "src/cluster/records/peer_message.hpp"
#include "src/cluster/records/roster_message.hpp"
#include "src/cluster/records/table_message.hpp"
#include "src/cluster/steady_time.hpp"

namespace driftlock::cluster {

[[nodiscard]] NodeRecord later_by(NodeRecord record, Nanoseconds by_ns);
[[nodiscard]] SlotMap later_by(SlotMap map, Nanoseconds by_ns);
[[nodiscard]] RosterUpdate later_by(RosterUpdate update, Nanoseconds by_ns);
[[nodiscard]] TableMessage later_by(TableMessage message, Nanoseconds by_ns);

[[nodiscard]] NodeRecord as_written(const NodeRecord& own, const SteadyTime& time);
[[nodiscard]] NodeRecord as_read(const NodeRecord& written, Nanoseconds arrival_ns,
                                 const SteadyTime& time);
// Nothing if the sender's clock is lost.
[[nodiscard]] std::optional<PeerStamp> stamp_of(NodeId from,
                                                std::span<const std::uint8_t> datagram);
// SteadyTime::shift_in() for a datagram between nodes that has just arrived.
[[nodiscard]] Nanoseconds shift_in(std::span<const std::uint8_t> datagram, const SteadyTime& time);

// Converts PeerMessages. A statement on vouching counts only if it was made late enough, and its
// time of day does not show that after a step. So each message repeats a mark from an earlier one
// of its receiver, as NTP repeats the origin timestamp.
class MessageTimes {
 public:
  // `start`: random, so that the marks of another incarnation are not recognized.
  MessageTimes(const SteadyTime& time, std::uint64_t start) : time_(time), start_(start) {}

  [[nodiscard]] PeerMessage as_written(const PeerMessage& own) const;
  [[nodiscard]] PeerMessage as_read(const PeerMessage& written, Nanoseconds shift_ns);
  // No message waits to be sent, so all later ones are newer than the marks that have arrived.
  void all_sent();

 private:
  struct Marks {
    std::uint64_t newest = 0;
    std::uint64_t repeated = 0;
  };

  const SteadyTime& time_;
  const std::uint64_t start_;
  std::map<NodeId, Marks> marks_;
};

}  // namespace driftlock::cluster
