// Link: a client's session with one node, as ClusterCore sees it.
#pragma once

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "src/client/routing/routes.hpp"
#include "src/client/session/session_core.hpp"

namespace driftlock::client {

// Every change goes through touch(), so an untouched link needs no check
// before its core's wake_at(). A program may have many clients, each with many links.
class Link {
 public:
  Link(const Endpoint& to, std::unique_ptr<SessionCore> core)
      : endpoint(to), core_(std::move(core)) {}

  Endpoint endpoint;
  IdIndex<Route> ours;               // keyed by the session's operation id
  Nanoseconds needed_until_ns = 0;   // then an idle session may close; see Router::take_idle()
  bool was_owner = false;            // in the last map
  bool was_asked_for_locks = false;  // so its roster may list this client

  [[nodiscard]] const SessionCore& core() const { return *core_; }
  SessionCore& touch() {
    settled_ = false;
    silent_from_ns_.reset();
    return *core_;
  }
  // Draining output does not change the next deadline.
  SessionCore& drain() { return *core_; }
  [[nodiscard]] bool settled() const { return settled_; }
  // Call when the core has no datagram to send.
  void settle() { settled_ = true; }
  [[nodiscard]] Nanoseconds wake_at() const {
    return settled_ ? core_->promised_wake_at() : core_->wake_at();
  }
  [[nodiscard]] Nanoseconds silent_from() const {
    if (!settled_) return core_->silent_from();
    if (!silent_from_ns_) silent_from_ns_ = core_->silent_from();
    return *silent_from_ns_;
  }
  [[nodiscard]] bool is_mute(const LocalTime& now) const { return silent_from() <= now.local_ns; }

 private:
  std::unique_ptr<SessionCore> core_;
  bool settled_ = false;
  mutable std::optional<Nanoseconds> silent_from_ns_;  // cached from the core while settled
};

using Links = std::vector<std::unique_ptr<Link>>;

}  // namespace driftlock::client
