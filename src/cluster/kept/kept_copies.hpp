// KeptCopies: this node's copy of all kept locks that the coordinator has. If the coordinator loses
// them after their node has crashed, this is the last one. Owned by the ClusterNode.
//
// It follows the coordinator's watch. A new watch has missed changes, so all is then read again.
// Invariant: a coordinator that has lost its state removes no copy.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "src/cluster/coordinator.hpp"
#include "src/cluster/records/store_keys.hpp"

namespace driftlock::cluster {

class KeptCopies {
 public:
  // The ids of its requests have this bit.
  static constexpr std::uint64_t kIdBit = std::uint64_t{1} << 60;

  KeptCopies(StoreKeys keys, std::uint32_t page_keys)
      : keys_(std::move(keys)), page_keys_(page_keys) {}

  // The next page to read, if one is due.
  [[nodiscard]] std::optional<CoordinatorRequest> step(Nanoseconds now_ns);
  // Takes every answer of the coordinator, and the events of its watch.
  void answered(const CoordinatorAnswer& answer);
  // After a restore: gives up the records, in the form of kept_record.hpp.
  [[nodiscard]] std::vector<std::string> take();

 private:
  struct Copy {
    std::string record;
    std::int64_t revision = 0;
    std::uint64_t pass = 0;  // the last in which it was known to be stored
  };

  void begin_pass();
  void take_events(const CoordinatorAnswer& answer);
  void take_page(const CoordinatorAnswer& answer);
  void note(const KeyValue& pair);

  const StoreKeys keys_;
  const std::uint32_t page_keys_;
  std::map<std::string, Copy> copies_;
  std::optional<std::string> read_up_to_;  // set during a pass
  std::set<std::string> deleted_;          // during this pass
  std::uint64_t pass_ = 0;
  std::uint64_t last_id_ = kIdBit;
  std::int64_t revision_ = 0;  // the highest that the coordinator has shown
  Nanoseconds asked_ns_ = kLongAgo;
  bool awaits_page_ = false;
};

}  // namespace driftlock::cluster
