// How long clients have waited for locks and held them since the node started, by namespace. For
// the metrics and the status page. Any control thread.
#pragma once

#include <array>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "src/node/node_view.hpp"

namespace driftlock {

// A sum of SpanHistograms.
struct SpanCounts {
  std::array<std::uint64_t, SpanHistogram::kBuckets + 1> buckets{};
  std::uint64_t sum_ns = 0;

  void add(const SpanHistogram& histogram);
  void add(const SpanCounts& other);
};

struct LockTimes {
  SpanCounts waited;
  SpanCounts held;
};

// By the namespace's name, or its number if it has no name. "(others)" has the namespaces for which
// an lcore has no row.
[[nodiscard]] std::map<std::string, LockTimes> lock_times_of(const NodeView& view);
// This node's buckets, for another node.
[[nodiscard]] nlohmann::json times_part(const NodeView& view);
// The count, the mean and two quantiles for each namespace.
[[nodiscard]] nlohmann::json times_answer(const NodeView& view, const nlohmann::json& question);

}  // namespace driftlock
