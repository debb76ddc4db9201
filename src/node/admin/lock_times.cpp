#include "src/node/admin/lock_times.hpp"

#include <numeric>

#include "src/node/admin/whole_cluster.hpp"

namespace driftlock {
namespace {

admin::Spans summary_of(const SpanCounts& spans) {
  admin::Spans summary{.count = std::reduce(spans.buckets.begin(), spans.buckets.end())};
  if (summary.count == 0) return summary;
  summary.mean_ns = spans.sum_ns / summary.count;
  std::uint64_t below = 0;
  for (int bucket = 0; bucket < SpanHistogram::kBuckets; ++bucket) {
    below += spans.buckets[static_cast<std::size_t>(bucket)];
    if (!summary.p50_max_ns && 100 * below >= 50 * summary.count)
      summary.p50_max_ns = SpanHistogram::bound_ns(bucket);
    if (!summary.p99_max_ns && 100 * below >= 99 * summary.count)
      summary.p99_max_ns = SpanHistogram::bound_ns(bucket);
  }
  return summary;
}

}  // namespace

void SpanCounts::add(const SpanHistogram& histogram) {
  buckets.resize(SpanHistogram::kBuckets + 1);
  for (std::size_t i = 0; i < buckets.size(); ++i)
    buckets[i] += histogram.count(static_cast<int>(i));
  sum_ns += histogram.sum_ns();
}

void SpanCounts::add(const SpanCounts& other) {
  buckets.resize(SpanHistogram::kBuckets + 1);
  for (std::size_t i = 0; i < std::min(buckets.size(), other.buckets.size()); ++i)
    buckets[i] += other.buckets[i];
  sum_ns += other.sum_ns;
}

std::map<std::string, LockTimes> lock_times_of(const NodeView& view) {
  const std::shared_ptr<const Tenants> tenants = view.settings.tenants();
  std::map<std::string, LockTimes> all;
  const auto add = [&](std::optional<std::uint16_t> id, const NamespaceTimes::Row& row) {
    const std::string name = id ? tenants->name_of_namespace(*id) : "(others)";
    LockTimes& times = all[name.empty() ? std::to_string(id.value_or(0)) : name];
    times.waited.add(row.waited);
    times.held.add(row.held);
  };
  for (const auto& lcore : view.lcores) lcore->engine->times().visit(add);
  return all;
}

TimesPart times_part(const NodeView& view) {
  return {lock_times_of(view)};
}

admin::Times times_answer(const NodeView& view, const admin::TimesQuestion& question) {
  admin::Times answer;
  std::map<std::string, LockTimes> all;
  for (const auto& each : gather<TimesPart>(view.for_peers(), question, times_part(view))) {
    if (!each.ok()) {
      answer.note_incomplete(each.failure());
      continue;
    }
    for (const auto& [name, times] : each.answer->buckets) {
      all[name].waited.add(times.waited);
      all[name].held.add(times.held);
    }
  }
  for (const auto& [name, times] : all)
    answer.times.push_back({name, summary_of(times.waited), summary_of(times.held)});
  return answer;
}

}  // namespace driftlock
