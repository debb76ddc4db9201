#include "src/node/admin/lock_times.hpp"

#include <nlohmann/json.hpp>
#include <numeric>

#include "src/node/admin/whole_cluster.hpp"

namespace driftlock {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(SpanCounts, buckets, sum_ns)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(LockTimes, waited, held)

namespace {

// A quantile is the upper bound of its bucket. It is left out if it lies above the last bound.
nlohmann::json summary_of(const SpanCounts& spans) {
  const std::uint64_t count = std::reduce(spans.buckets.begin(), spans.buckets.end());
  nlohmann::json summary{{"count", count}};
  if (count == 0) return summary;
  summary["mean_ns"] = spans.sum_ns / count;
  std::uint64_t below = 0;
  for (int bucket = 0; bucket < SpanHistogram::kBuckets; ++bucket) {
    below += spans.buckets[static_cast<std::size_t>(bucket)];
    for (const auto& [name, percent] : {std::pair("p50_max_ns", 50U), {"p99_max_ns", 99U}}) {
      if (100 * below >= percent * count) summary.emplace(name, SpanHistogram::bound_ns(bucket));
    }
  }
  return summary;
}

}  // namespace

void SpanCounts::add(const SpanHistogram& histogram) {
  for (std::size_t i = 0; i < buckets.size(); ++i)
    buckets[i] += histogram.count(static_cast<int>(i));
  sum_ns += histogram.sum_ns();
}

void SpanCounts::add(const SpanCounts& other) {
  for (std::size_t i = 0; i < buckets.size(); ++i) buckets[i] += other.buckets[i];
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

nlohmann::json times_part(const NodeView& view) {
  return {{"buckets", lock_times_of(view)}};
}

nlohmann::json times_answer(const NodeView& view, const nlohmann::json& question) {
  nlohmann::json answer{{"times", nlohmann::json::array()}};
  std::map<std::string, LockTimes> all;
  for (const NodeAnswer& each : gather(view.for_peers(), question, times_part(view))) {
    if (!each.ok()) note_incomplete(answer, each.failure());
    for (const auto& [name, times] : each.answer.value("buckets", decltype(all)())) {
      all[name].waited.add(times.waited);
      all[name].held.add(times.held);
    }
  }
  for (const auto& [name, times] : all) {
    answer["times"].push_back(
        {{"of", name}, {"waited", summary_of(times.waited)}, {"held", summary_of(times.held)}});
  }
  return answer;
}

}  // namespace driftlock
