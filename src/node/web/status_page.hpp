// StatusPage: the figures of the status page as JSON, made anew at most once a second and only when
// asked. Thread-safe. And the page's own files, which are linked into the daemon.
#pragma once

#include <array>
#include <chrono>
#include <mutex>
#include <string>
#include <string_view>

#include "src/base/token_bucket.hpp"
#include "src/node/node_view.hpp"
#include "src/node/web/history.hpp"

namespace driftlock {

inline constexpr std::string_view kNamesAreHidden =
    "`driftlock status --page` shows the names; here metrics.show_locks = false";

class StatusPage {
 public:
  explicit StatusPage(const NodeView& view) : view_(view), history_(view) {}

  void turn() { history_.turn(); }
  // One object: `unix_ms`, and the admin socket's answers by command: status, clock, locks (those
  // held), waiting (those waited for, with queues and deadlocks), and what else the node knows.
  [[nodiscard]] std::string state_json(bool shows_names);
  // {"fields": [...], "samples": [[...], ...]}, oldest first; `since_unix_ms`: later ones only.
  [[nodiscard]] std::string history_json(std::int64_t since_unix_ms) const;
  struct Search {
    std::string word;
    std::string lock;   // one whole name, instead of `word`; then the locks have their queues
    std::string space;  // empty: all namespaces
    std::int64_t from_unix_ms = 0;  // of the history; both 0: its newest part
    std::int64_t to_unix_ms = 0;
  };
  // The `locks`, `clients` and `history` that match. Empty if another search runs, or if there were
  // more than five a second.
  [[nodiscard]] std::string search_json(const Search& search);

 private:
  struct State {
    std::string json;
    std::chrono::steady_clock::time_point made_at;
  };
  [[nodiscard]] std::string make_state(bool shows_names) const;

  const NodeView view_;
  History history_;
  std::mutex search_mutex_;
  TokenBucket searches_;  // guarded by search_mutex_
  std::mutex mutex_;
  std::array<State, 2> states_;  // without and with names; guarded by mutex_
};

}  // namespace driftlock
