// The admin socket's answer about who held a lock when: docs/history.md.
#pragma once

#include "src/node/node_view.hpp"

namespace driftlock {

// One node's part of the answer.
struct HistoryPart {
  std::string excerpts{};  // see encode()
  std::string waits{};     // likewise, those that have failed
  bool loading = false;

  void fields(auto& f) {
    f("excerpts", excerpts);
    f("waits", waits, admin::kMayLack);
    f("loading", loading);
  }
};

[[nodiscard]] admin::PastClaims history_answer(const HoldsView& view,
                                               const admin::HistoryQuestion& question);
[[nodiscard]] HistoryPart history_part(const HoldsView& view,
                                       const admin::HistoryQuestion& question);

}  // namespace driftlock
