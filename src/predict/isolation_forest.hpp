// Isolation Forest, streaming. A point that random cuts separate from a sample after few
// cuts is anomalous: score = 2^(-mean path length / c(n)), c(n) = 2 H(n-1) - 2 (n-1)/n, the mean
// path of an unsuccessful search in a binary tree of n. Higher is more anomalous, in (0, 1).
// Source: F. T. Liu, K. M. Ting, Z.-H. Zhou, "Isolation Forest", ICDM 2008.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <vector>

#include "src/base/random.hpp"
#include "src/predict/matrix.hpp"

namespace driftlock {

inline constexpr std::size_t kForestTrees = 100;
inline constexpr std::size_t kForestSample = 256;

// At most 2^15 rows in the sample and 2^16 columns.
class IsolationTree {
 public:
  // Trees walked in lockstep, so that their memory latencies overlap.
  static constexpr std::size_t kTogether = 8;

  // Grown over the rows named by `sample` (reordered), to a depth of ceil(log2(|sample|)).
  void grow(const Matrix& data, std::span<std::uint32_t> sample, Random& random);
  // The path lengths of `row` in 1 to kTogether trees.
  static void path_lengths(std::span<const IsolationTree> trees, std::span<const double> row,
                           std::span<double> out);

 private:
  // Small, so that a forest stays in the cache. A leaf leads to itself, whatever the row, so that a
  // walk is depth_ steps without a branch.
  struct Node {
    float cut = kNoCut;
    std::uint16_t left = 0;  // right is left + 1
    std::uint16_t feature = 0;
  };
  static constexpr float kNoCut = std::numeric_limits<float>::infinity();
  struct Range {
    double least = 0.0;
    double most = 0.0;
  };

  void split(std::size_t node, const Matrix& data, std::span<std::uint32_t> sample,
             std::size_t depth, std::size_t depth_max, Random& random);
  static bool choose_cut(const Matrix& data, std::span<const std::uint32_t> sample, Random& random,
                         Node& node);
  std::size_t add_node();

  std::vector<Node> nodes_;
  std::vector<float> lengths_;  // by node; of a leaf: its depth + c(rows that ended there)
  std::size_t depth_ = 0;
};

// Mean path length of an unsuccessful search among n.
[[nodiscard]] double mean_search_path(std::size_t n);

// `count` different indices below `rows`.
[[nodiscard]] std::vector<std::uint32_t> sample_of(std::size_t rows, std::size_t count,
                                                   Random& random);

// The streaming form: it remembers the last `window` points and regrows its oldest tree over a
// sample of them after every window / trees points, so that a tree is never older than one window.
// Memory is bounded by window and trees.
//
// A tree has no cut beyond its sample, and none in a column that was constant. So a row that lies
// outside the box of the remembered points may be cut off at every level of its path, with the
// chance that a uniform cut of the extended box falls outside the original one (S. Guha et al.,
// "Robust random cut forest based anomaly detection on streams", 2016). Columns should therefore be
// scaled to a spread near 1.
class StreamingForest {
 public:
  StreamingForest(std::size_t columns, std::uint64_t seed, std::size_t window = 2048,
                  std::size_t trees = kForestTrees, std::size_t sample = kForestSample);

  // One half until the first kYoungest points have been learned.
  [[nodiscard]] double score(std::span<const double> row) const;
  void learn(std::span<const double> row);
  [[nodiscard]] bool ready() const { return !trees_.empty(); }

  static constexpr std::size_t kYoungest = 32;

 private:
  void regrow(std::size_t tree);
  void measure_box();
  [[nodiscard]] double chance_of_outer_cut(std::span<const double> row) const;

  const std::size_t window_;
  const std::size_t tree_count_;
  const std::size_t sample_;
  Matrix points_;
  Random random_;
  std::vector<IsolationTree> trees_;
  std::vector<double> normal_paths_;  // by tree: its own sample's
  std::vector<double> least_;         // by column, of the remembered points
  std::vector<double> most_;
  std::uint64_t learnt_ = 0;
  std::size_t next_tree_ = 0;
};

}  // namespace driftlock
