#include "src/predict/isolation_forest.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <numbers>
#include <numeric>
#include <utility>

namespace driftlock {

// A partial Fisher-Yates shuffle.
std::vector<std::uint32_t> sample_of(std::size_t rows, std::size_t count, Random& random) {
  std::vector<std::uint32_t> indices(rows);
  std::iota(indices.begin(), indices.end(), 0U);
  count = std::min(count, rows);
  for (std::size_t i = 0; i < count; ++i) {
    std::swap(indices[i], indices[i + random.below(rows - i)]);
  }
  indices.resize(count);
  return indices;
}

double mean_search_path(std::size_t n) {
  if (n <= 1) return 0.0;
  if (n == 2) return 1.0;
  const auto count = static_cast<double>(n);
  const double harmonic = std::log(count - 1.0) + std::numbers::egamma;
  return 2.0 * harmonic - 2.0 * (count - 1.0) / count;
}

void IsolationTree::grow(const Matrix& data, std::span<std::uint32_t> sample, Random& random) {
  DRIFTLOCK_ASSERT(sample.size() <= std::numeric_limits<std::uint16_t>::max() / 2 &&
                   data.columns() - 1 <= std::numeric_limits<std::uint16_t>::max());
  nodes_.clear();
  nodes_.reserve(2 * sample.size());
  lengths_.clear();
  lengths_.reserve(2 * sample.size());
  depth_ = 0;
  const auto depth_max =
      static_cast<std::size_t>(std::bit_width(std::max<std::size_t>(sample.size(), 2) - 1));
  split(add_node(), data, sample, 0, depth_max, random);
}

std::size_t IsolationTree::add_node() {
  const std::size_t at = nodes_.size();
  nodes_.push_back({.left = static_cast<std::uint16_t>(at)});
  lengths_.push_back(0.0F);
  return at;
}

// A feature that does not vary here cannot cut: the choice is among those that do.
bool IsolationTree::choose_cut(const Matrix& data, std::span<const std::uint32_t> sample,
                               Random& random, Node& node) {
  std::size_t varying = 0;
  Range range;
  for (std::size_t feature = 0; feature < data.columns(); ++feature) {
    Range here{data.at(sample[0], feature), data.at(sample[0], feature)};
    for (const std::uint32_t row : sample) {
      here.least = std::min(here.least, data.at(row, feature));
      here.most = std::max(here.most, data.at(row, feature));
    }
    if (!(here.least < here.most)) continue;
    // Each of the varying ones with equal chance, in one pass.
    if (random.below(++varying) != 0) continue;
    node.feature = static_cast<std::uint16_t>(feature);
    range = here;
  }
  if (varying == 0) return false;
  node.cut = static_cast<float>(range.least + random.uniform() * (range.most - range.least));
  return true;
}

void IsolationTree::split(std::size_t node, const Matrix& data, std::span<std::uint32_t> sample,
                          std::size_t depth, std::size_t depth_max, Random& random) {
  Node cut;
  if (depth >= depth_max || sample.size() <= 1 || !choose_cut(data, sample, random, cut)) {
    lengths_[node] =
        static_cast<float>(static_cast<double>(depth) + mean_search_path(sample.size()));
    depth_ = std::max(depth_, depth);
    return;
  }
  const auto middle = std::partition(sample.begin(), sample.end(), [&](std::uint32_t row) {
    return !(data.at(row, cut.feature) > static_cast<double>(cut.cut));
  });
  const auto left_rows = static_cast<std::size_t>(middle - sample.begin());
  const std::size_t left = add_node();
  const std::size_t right = add_node();
  cut.left = static_cast<std::uint16_t>(left);
  nodes_[node] = cut;
  split(left, data, sample.first(left_rows), depth + 1, depth_max, random);
  split(right, data, sample.subspan(left_rows), depth + 1, depth_max, random);
}

void IsolationTree::path_lengths(std::span<const IsolationTree> trees, std::span<const double> row,
                                 std::span<double> out) {
  DRIFTLOCK_ASSERT(trees.size() <= kTogether && out.size() >= trees.size());
  std::array<std::size_t, kTogether> at{};
  std::size_t depth = 0;
  for (const IsolationTree& tree : trees) depth = std::max(depth, tree.depth_);
  for (std::size_t step = 0; step < depth; ++step) {
    for (std::size_t i = 0; i < trees.size(); ++i) {
      const Node node = trees[i].nodes_[at[i]];
      at[i] = node.left + (row[node.feature] > static_cast<double>(node.cut) ? 1U : 0U);
    }
  }
  for (std::size_t i = 0; i < trees.size(); ++i) {
    out[i] = static_cast<double>(trees[i].lengths_[at[i]]);
  }
}

namespace {

// Calls take(tree's index, path length) for each.
template <typename Take>
void walk_all(std::span<const IsolationTree> trees, std::span<const double> row, const Take& take) {
  std::array<double, IsolationTree::kTogether> lengths{};
  for (std::size_t begin = 0; begin < trees.size(); begin += lengths.size()) {
    const std::size_t count = std::min(lengths.size(), trees.size() - begin);
    IsolationTree::path_lengths(trees.subspan(begin, count), row, lengths);
    for (std::size_t i = 0; i < count; ++i) take(begin + i, lengths[i]);
  }
}

}  // namespace

StreamingForest::StreamingForest(std::size_t columns, std::uint64_t seed, std::size_t window,
                                 std::size_t trees, std::size_t sample)
    : window_(window), tree_count_(trees), sample_(sample), points_(columns), random_(seed) {}

double StreamingForest::score(std::span<const double> row) const {
  if (!ready()) return 0.5;
  double relative = 0.0;
  walk_all(trees_, row, [&](std::size_t i, double path) { relative += path / normal_paths_[i]; });
  relative /= static_cast<double>(trees_.size());
  if (const double outer = chance_of_outer_cut(row); outer > 1e-9) {
    const double normal = normal_paths_.front();
    relative = (1.0 - std::pow(1.0 - outer, relative * normal)) / outer / normal;
  }
  return std::exp2(-relative);
}

double StreamingForest::chance_of_outer_cut(std::span<const double> row) const {
  double inside = 0.0;
  double outside = 0.0;
  for (std::size_t i = 0; i < least_.size(); ++i) {
    inside += std::max(most_[i] - least_[i], 1.0);
    outside += std::max({least_[i] - row[i], row[i] - most_[i], 0.0});
  }
  return outside / (inside + outside);
}

void StreamingForest::measure_box() {
  least_.assign(points_.row(0).begin(), points_.row(0).end());
  most_ = least_;
  for (std::size_t row = 1; row < points_.rows(); ++row) {
    for (std::size_t i = 0; i < least_.size(); ++i) {
      least_[i] = std::min(least_[i], points_.at(row, i));
      most_[i] = std::max(most_[i], points_.at(row, i));
    }
  }
}

void StreamingForest::learn(std::span<const double> row) {
  if (points_.rows() < window_) {
    points_.add(row);
  } else {
    points_.set(learnt_ % window_, row);
  }
  ++learnt_;
  // Young, every tree is grown anew at each doubling: the first ones knew too little.
  const bool doubled = (learnt_ & (learnt_ - 1)) == 0;
  if (learnt_ <= 2 * sample_ && learnt_ >= kYoungest && doubled) {
    trees_.resize(tree_count_);
    normal_paths_.resize(tree_count_);
    for (std::size_t i = 0; i < tree_count_; ++i) regrow(i);
    return measure_box();
  }
  const std::size_t period = std::max<std::size_t>(window_ / tree_count_, 1);
  if (ready() && learnt_ % period == 0) {
    regrow(next_tree_);
    measure_box();
    next_tree_ = (next_tree_ + 1) % tree_count_;
  }
}

void StreamingForest::regrow(std::size_t tree) {
  auto rows = sample_of(points_.rows(), sample_, random_);
  normal_paths_[tree] = mean_search_path(rows.size());
  trees_[tree].grow(points_, rows, random_);
}

}  // namespace driftlock
