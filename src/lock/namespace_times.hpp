// NamespaceTimes: how long clients wait for locks and hold them, by namespace. The first namespaces
// that are used get a row each, and all later ones share the last row.
// writer: the lcore; readers: any thread.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>

#include "src/base/histogram.hpp"

namespace driftlock {

class NamespaceTimes {
 public:
  static constexpr std::size_t kOwnRowsMax = 64;
  struct Row {
    SpanHistogram waited;  // of requests that had to wait, whether they were granted or not
    SpanHistogram held;    // time from grant to release
  };

  [[nodiscard]] Row& of(std::uint16_t namespace_id) {
    if (namespace_id != last_id_) [[unlikely]]
      select(namespace_id);
    return *last_row_;
  }

  // Calls visit(id, row) for each row in use. The shared row has no id.
  template <typename Visit>
  void visit(const Visit& visit) const {
    const std::size_t used = used_.load(std::memory_order_acquire);
    for (std::size_t i = 0; i < used; ++i)
      visit(i < kOwnRowsMax ? std::optional(ids_[i]) : std::nullopt, rows_[i]);
  }

 private:
  [[gnu::noinline]] void select(std::uint16_t namespace_id) {
    const std::size_t used = used_.load(std::memory_order_relaxed);
    std::size_t row = 0;
    while (row < used && row < kOwnRowsMax && ids_[row] != namespace_id) ++row;
    if (row == used) {
      if (row < kOwnRowsMax) ids_[row] = namespace_id;
      used_.store(used + 1, std::memory_order_release);
    }
    last_id_ = namespace_id;
    last_row_ = &rows_[row];
  }

  std::array<Row, kOwnRowsMax + 1> rows_;
  std::array<std::uint16_t, kOwnRowsMax> ids_{};  // the first row is that of namespace 0
  std::atomic<std::size_t> used_{1};
  std::uint16_t last_id_ = 0;
  Row* last_row_ = rows_.data();
};

}  // namespace driftlock
