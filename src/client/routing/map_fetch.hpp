// MapFetch: decides when to fetch the map of slots and from which node, and collects its pages.
#pragma once

#include <vector>

#include "src/client/routing/link.hpp"
#include "src/client/routing/owner_map.hpp"

namespace driftlock::client {

inline constexpr Nanoseconds kMapAgainNs = 15 * kMillisecond;

class MapFetch {
 public:
  MapFetch(const Links& links, OwnerMap& map) : links_(links), map_(map) {}

  void want_by(Nanoseconds at_ns) { due_ns_ = std::min(due_ns_, at_ns); }
  void stop() {
    due_ns_ = kNever;
    from_ = nullptr;
  }
  [[nodiscard]] bool lacks_map() const;  // a node uses a newer map
  void turn(const LocalTime& now);
  [[nodiscard]] Nanoseconds wake_at() const;

  [[nodiscard]] bool asks(const Link& link) const { return &link == from_; }
  [[nodiscard]] bool awaits(const Link& link, OperationId id) const {
    return asks(link) && id == id_;
  }
  // Takes the awaited answer. True if that has updated the map.
  [[nodiscard]] bool take(const Completion& completion, const LocalTime& now);

 private:
  // As wire::endpoint_word(); 0 if all owners answer.
  [[nodiscard]] std::uint64_t silent_owner(const LocalTime& now) const;
  [[nodiscard]] Link* next_source(const LocalTime& now);
  void ask(Link& link, std::uint64_t unreachable, const LocalTime& now);

  const Links& links_;
  OwnerMap& map_;
  Link* from_ = nullptr;  // null: no fetch is under way
  OperationId id_ = 0;
  std::uint32_t version_ = 0;  // of bytes_
  std::vector<std::uint8_t> bytes_;
  Nanoseconds due_ns_ = kNever;
  Nanoseconds turned_at_ns_ = kLongAgo;
  std::size_t sources_tried_ = 0;
  std::uint32_t failures_ = 0;      // fetches in a row without an answer
  std::uint32_t silent_asked_ = 0;  // fetches in a row because of a silent owner
};

}  // namespace driftlock::client
