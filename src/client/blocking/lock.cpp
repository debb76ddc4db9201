// Lock: a program's handle of one hold.
#include <algorithm>
#include <utility>

#include "src/client/blocking/client.hpp"

namespace driftlock {

Lock& Lock::operator=(Lock&& other) noexcept {
  if (this == &other) return *this;
  if (client_ != nullptr) client_->release_later(*this);
  client_ = std::exchange(other.client_, nullptr);
  view_ = std::move(other.view_);
  work_ = std::move(other.work_);
  kept_secret_ = other.kept_secret_;
  namespace_id_ = other.namespace_id_;
  yields_ = other.yields_;
  token_ = other.token_;
  lease_end_ns_ = other.lease_end_ns_;
  return *this;
}

Lock::~Lock() {
  if (client_ != nullptr) client_->release_later(*this);
}

const std::string& Lock::key() const {
  static const std::string kNone;
  return view_ == nullptr ? kNone : view_->name();
}

client::HolderState Lock::state() const {
  if (client_ == nullptr) return client::HolderState::kLost;
  const Nanoseconds now_ns = client_->local_ns();
  return standing(now_ns) == client::Standing::kHeld ? view_->state(now_ns)
                                                     : client::HolderState::kLost;
}

client::Standing Lock::standing() const {
  return client_ == nullptr ? client::Standing::kLost : standing(client_->local_ns());
}

client::Standing Lock::standing(Nanoseconds now_ns) const {
  // A forked child would not hear of its parent's release.
  if (!client_->is_ours() || (yields_ && should_step_down())) return client::Standing::kLost;
  return work_ != nullptr ? work_->standing(now_ns) : client_->standing_of(*view_, now_ns);
}

client::Standing Lock::try_resume() const {
  const client::Standing found = standing();
  const bool is_waiting_work = found == client::Standing::kSuspended && work_ != nullptr;
  return is_waiting_work ? work_->resume(client_->local_ns()) : found;
}

Nanoseconds Lock::remaining_ns() const {
  if (client_ == nullptr) return 0;
  const Nanoseconds now_ns = client_->local_ns();
  if (standing(now_ns) != client::Standing::kHeld) return 0;
  return work_ != nullptr ? work_->left_ns(now_ns) : view_->steps_left_ns(now_ns);
}

bool Lock::extend() const {
  if (work_ != nullptr && !still_held()) return false;
  return client_ != nullptr && client_->is_ours() && view_->extend(client_->local_ns());
}

bool Lock::begin_work(const client::WorkTerms& terms) {
  if (client_ != nullptr && work_ == nullptr) work_ = client_->begin_work(view_, terms);
  return work_ != nullptr && still_held();
}

bool Lock::is_granted() const {
  return still_held() ||
         (client_ != nullptr && client_->is_ours() &&
          view_->standing(client_->local_ns()) == client::Standing::kHeld && !view_->is_overlong());
}

void Lock::leave_held() {
  if (client_ != nullptr) std::exchange(client_, nullptr)->end_work(work_);
}

Nanoseconds Lock::hold_left_ns() const {
  if (client_ == nullptr) return 0;
  const Nanoseconds end_ns = view_->limit().at_ns();
  const Nanoseconds now_ns = client_->local_ns();
  return end_ns == kNever ? kNever : std::max(end_ns, now_ns) - now_ns;
}

}  // namespace driftlock
