// Joins what the nodes have recorded into one history: a hold that has moved is one hold. Pure.
#pragma once

#include "src/node/history/hold_book.hpp"

namespace driftlock {

struct HoldStory {
  struct Whole {
    HoldRecord hold;
    std::vector<std::uint16_t> nodes;  // that have served it, the latest last
  };
  std::vector<Whole> holds;  // oldest first
  std::vector<HistoryGap> gaps;
  bool is_truncated = false;
};

// Drops holds that cannot be among the newest of the query, so that the answer of a node does not
// grow with the number of its excerpts. Raises the query's `enough_since_ns`.
void trim_excerpts(std::vector<HoldExcerpt>& excerpts, HoldQuery& query);
// Uses the original of each incarnation's records, or else the newest copy.
[[nodiscard]] HoldStory join_excerpts(const std::vector<HoldExcerpt>& excerpts,
                                      const HoldQuery& query);

}  // namespace driftlock
