// How long clients have waited for locks and held them since the node started, by namespace. For
// the metrics and the status page. Any control thread.
#pragma once

#include <array>
#include <map>
#include <string>

#include "src/answers/clients.hpp"
#include "src/node/node_view.hpp"

namespace driftlock {

// A sum of SpanHistograms.
struct SpanCounts {
  std::vector<std::uint64_t> buckets;  // empty, or as many as a SpanHistogram has
  std::uint64_t sum_ns = 0;

  void add(const SpanHistogram& histogram);
  void add(const SpanCounts& other);
  void fields(auto& f) {
    f("buckets", buckets);
    f("sum_ns", sum_ns);
  }
};

struct LockTimes {
  SpanCounts waited;
  SpanCounts held;

  void fields(auto& f) {
    f("waited", waited);
    f("held", held);
  }
};

struct TimesPart {
  std::map<std::string, LockTimes> buckets;

  void fields(auto& f) { f("buckets", buckets); }
};

// By the namespace's name, or its number if it has no name. "(others)" has the namespaces for which
// an lcore has no row.
[[nodiscard]] std::map<std::string, LockTimes> lock_times_of(const NodeView& view);
// This node's buckets, for another node.
[[nodiscard]] TimesPart times_part(const NodeView& view);
// The count, the mean and two quantiles for each namespace.
[[nodiscard]] admin::Times times_answer(const NodeView& view, const admin::TimesQuestion& question);

}  // namespace driftlock
