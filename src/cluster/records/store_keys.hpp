// StoreKeys: under which names a cluster writes what it shares at the coordinator. A plain value.
#pragma once

#include <string>

#include "src/cluster/records/slot_map.hpp"

namespace driftlock::cluster {

struct StoreKeys {
  std::string prefix;  // ends in '/'

  [[nodiscard]] std::string map() const { return prefix + "map"; }
  // When the map of the same revision was written, and its first token if it has one. Earlier
  // versions refuse a longer map.
  [[nodiscard]] std::string map_written() const { return prefix + "map_written"; }
  [[nodiscard]] std::string nodes() const { return prefix + "nodes/"; }  // all records
  [[nodiscard]] std::string node(NodeId id) const { return nodes() + std::to_string(id); }
  // A separate key, because release 0.2.0 refuses a longer record.
  [[nodiscard]] std::string identity(NodeId id) const {
    return prefix + "identities/" + std::to_string(id);
  }
  // A decimal number: see ServiceIdentity.
  [[nodiscard]] std::string service() const { return prefix + "service"; }
  [[nodiscard]] std::string announcements() const { return prefix + "joining/"; }
  [[nodiscard]] std::string announcement(NodeId id) const {
    return announcements() + std::to_string(id);
  }
  [[nodiscard]] std::string kept() const { return prefix + "kept/"; }  // all kept locks
  // The kept locks of 32 neighbouring slots.
  [[nodiscard]] std::string kept_near(std::uint16_t slot) const {
    return kept() + std::to_string(slot / 32) + "/";
  }
  [[nodiscard]] std::string kept(std::uint16_t slot, std::uint64_t token) const {
    return kept_near(slot) + std::to_string(token);
  }
  // The keys and rules that operators have set, encrypted.
  [[nodiscard]] std::string settings() const { return prefix + "settings"; }
  // Rewritten by each of the node's batches of kept locks.
  [[nodiscard]] std::string kept_mark(NodeId id) const {
    return prefix + "batches/" + std::to_string(id);
  }
};

}  // namespace driftlock::cluster
