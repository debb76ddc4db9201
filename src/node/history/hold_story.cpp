#include "src/node/history/hold_story.hpp"

#include <algorithm>
#include <map>
#include <tuple>

namespace driftlock {
namespace {

struct HoldStage {
  HoldRecord hold;
  std::uint16_t node = 0;
};

// A real end counts most, then a hold that lasts, then the stage that began last. A node that has
// stopped serving does not know whether the holder has reclaimed its lock elsewhere.
HoldStory::Whole join_stages(std::vector<HoldStage>& stages) {
  std::ranges::stable_sort(stages, {}, [](const HoldStage& stage) {
    const HoldStep step = stage.hold.step;
    return std::tuple(step > HoldStep::kMoved && step != HoldStep::kNotServed, !is_end(step),
                      stage.hold.arrived_ns);
  });
  HoldStory::Whole whole{stages.back().hold, {}};
  for (const HoldStage& stage : stages) {
    whole.hold.inherit(stage.hold);
    if (whole.nodes.empty() || whole.nodes.back() != stage.node) whole.nodes.push_back(stage.node);
  }
  if (whole.hold.step == HoldStep::kMoved) whole.hold.ended.latest = kNever;
  return whole;
}

// If its end was not recorded, a hold was over when the next exclusive one began.
void bound_unknown_ends(std::vector<HoldStory::Whole>& by_lock_and_token) {
  const HoldRecord* next = nullptr;
  for (auto each = by_lock_and_token.rbegin(); each != by_lock_and_token.rend(); ++each) {
    HoldRecord& hold = each->hold;
    if (next != nullptr && next->key == hold.key && next->namespace_id == hold.namespace_id &&
        is_end(hold.step) && hold.ended.latest == kNever)
      hold.ended = {std::min(hold.ended.earliest, next->began.earliest), next->began.latest};
    if (hold.mode == wire::Mode::kExclusive) next = &hold;
  }
}

std::vector<const HoldExcerpt*> best_excerpts(const std::vector<HoldExcerpt>& excerpts) {
  const auto rank = [](const HoldExcerpt* each) {
    return std::pair(!each->is_copy, each->known_until_ns);
  };
  std::vector<const HoldExcerpt*> best;
  for (const HoldExcerpt& excerpt : excerpts) {
    const auto known = std::ranges::find_if(best, [&](const HoldExcerpt* other) {
      return other->node == excerpt.node && other->start == excerpt.start;
    });
    if (known == best.end()) {
      best.push_back(&excerpt);
    } else if (rank(*known) < rank(&excerpt)) {
      *known = &excerpt;
    }
  }
  return best;
}

}  // namespace

void trim_excerpts(std::vector<HoldExcerpt>& excerpts, HoldQuery& query) {
  std::vector<Nanoseconds> began_ns;
  for (const HoldExcerpt& excerpt : excerpts) {
    for (const HoldRecord& hold : excerpt.holds) {
      if (query.stands_alone(hold)) began_ns.push_back(instant_of(hold.began));
    }
  }
  if (began_ns.size() <= query.limit) return;
  const auto oldest = began_ns.end() - static_cast<std::ptrdiff_t>(query.limit);
  std::ranges::nth_element(began_ns, oldest);
  query.enough_since_ns = *oldest;
  const auto is_too_old = [&query](const HoldRecord& hold) { return query.is_too_old(hold); };
  for (HoldExcerpt& excerpt : excerpts) {
    if (std::erase_if(excerpt.holds, is_too_old) != 0) excerpt.is_truncated = true;
  }
}

HoldStory join_excerpts(const std::vector<HoldExcerpt>& excerpts, const HoldQuery& query) {
  HoldStory story;
  Nanoseconds start_ns = kNever;
  std::map<std::tuple<std::uint16_t, std::string, std::uint64_t>, std::vector<HoldStage>> stages;
  for (const HoldExcerpt* excerpt : best_excerpts(excerpts)) {
    story.is_truncated = story.is_truncated || excerpt->is_truncated;
    for (const HistoryGap& gap : excerpt->gaps) {
      if (gap.cause == HistoryGap::Cause::kStart) {
        start_ns = std::min(start_ns, gap.time.latest);
      } else {
        story.gaps.push_back({gap.cause, gap.time, excerpt->node});
      }
    }
    for (HoldRecord hold : excerpt->holds) {
      if (!query.visible.allow(hold.namespace_id, Access::kWatch)) continue;
      if (excerpt->is_copy && !is_end(hold.step)) {
        hold.step = HoldStep::kUnknown;
        hold.ended = {std::max(excerpt->known_until_ns, hold.began.earliest), kNever};
      }
      stages[{hold.namespace_id, hold.key, hold.token}].push_back({hold, excerpt->node});
    }
  }
  story.gaps.push_back({HistoryGap::Cause::kStart, {kLongAgo, start_ns}});
  std::erase_if(story.gaps, [&](const HistoryGap& gap) { return !gap.time.overlaps(query.time); });
  for (auto& [name, of_hold] : stages) story.holds.push_back(join_stages(of_hold));
  bound_unknown_ends(story.holds);
  std::erase_if(story.holds, [&](const HoldStory::Whole& each) {
    return !query.time.overlaps({each.hold.began.earliest, each.hold.ended.latest});
  });
  std::ranges::stable_sort(
      story.holds, {}, [](const HoldStory::Whole& each) { return instant_of(each.hold.began); });
  if (story.holds.size() > query.limit) {
    story.is_truncated = true;
    story.holds.erase(story.holds.begin(),
                      story.holds.end() - static_cast<std::ptrdiff_t>(query.limit));
  }
  if (story.is_truncated && !story.holds.empty()) {
    const Nanoseconds first_ns = story.holds.front().hold.began.earliest;
    std::erase_if(story.gaps,
                  [first_ns](const HistoryGap& gap) { return gap.time.latest < first_ns; });
  }
  return story;
}

}  // namespace driftlock
