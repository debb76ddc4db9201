// Client: work under its locks, and the close that waits for that work.
#include "src/base/time_text.hpp"
#include "src/client/blocking/client.hpp"

namespace driftlock {

std::string explain_long_grace(Nanoseconds grace_ns, Nanoseconds longest_ns) {
  return "a grace of " + (grace_ns >= kNever / 4 ? "any length" : format_duration(grace_ns)) +
         " does not fit the longest lease that the node grants: ask for at most " +
         std::to_string(longest_ns / kMillisecond) + " ms, or raise the node's lease.term_max_ms";
}

// Waits until the node has answered and, if there is a `view`, its lease has the grace left. A node
// may hold a longer lease back until it is on disk.
client::GraceTerm::Fit Client::await_term(Held& held, Nanoseconds grace_ns,
                                          const client::LockView* view) {
  using Fit = client::GraceTerm::Fit;
  const Nanoseconds end_ns = local_ns() + client::kLastAnswerNs;
  const bool may_wait = std::this_thread::get_id() != thread_.get_id();
  Fit fit = Fit::kUnknown;
  changed_.wait(held, [&] {
    if (stopping_ || work_.is_closing() || !core_.primary().is_open()) return true;
    const client::LocalTime now = clock_->read();
    const client::SessionCore& session = core_.primary();
    fit = grace_term_.fit(
        grace_ns, {session.term_ns(), session.renewed_ns(), session.map_version_seen() != 0},
        now.local_ns);
    if (grace_term_.take_change()) {
      core_.set_term(grace_term_.term_ns(), grace_term_.added_ns(), now);
      wake_thread();
    }
    if (fit == Fit::kTooLong || !may_wait || now.local_ns >= end_ns) return true;
    if (view == nullptr || !grace_term_.is_added_for(grace_ns)) return fit == Fit::kFits;
    return view->lost() || saturating_add(view->granted_until_ns(), -now.local_ns) > grace_ns;
  });
  return fit;
}

std::optional<Nanoseconds> Client::prepare_work(Nanoseconds grace_ns) {
  if (grace_ns == 0 || !is_ours()) return std::nullopt;
  Held held(mutex_);
  if (await_term(held, grace_ns, nullptr) != client::GraceTerm::Fit::kTooLong) return std::nullopt;
  return grace_term_.longest_grace_ns();
}

std::shared_ptr<client::Work> Client::begin_work(const std::shared_ptr<client::LockView>& view,
                                                 const client::WorkTerms& terms) {
  if (!is_ours()) return nullptr;
  Held held(mutex_);
  if (await_term(held, terms.grace_ns, view.get()) == client::GraceTerm::Fit::kTooLong)
    return nullptr;
  const Nanoseconds now_ns = local_ns();
  if (work_.is_closing() || view->state(now_ns) == client::HolderState::kLost) return nullptr;
  // In a cluster, the lock's node may give a longer term than the first node.
  const Nanoseconds term_ns =
      std::max(core_.primary().term_ns(), saturating_add(view->granted_until_ns(), -now_ns));
  auto work = std::make_shared<client::Work>(view, terms, term_ns - grace_term_.added_ns());
  if (work->left_ns(now_ns) == 0) return nullptr;
  grace_term_.keep_for(terms.grace_ns);
  work_.add(work, view->granted_until_ns() - term_ns);
  if (work_.wake_at() < sleeping_until_ns_) wake_thread();
  return work;
}

void Client::end_work(const std::shared_ptr<client::Work>& work) {
  if (work == nullptr || !is_ours()) return;
  const Held held(mutex_);
  client::LockView& view = work->view();
  const bool has_limit = view.limit().at_ns() != kNever;
  if (has_limit && view.is_overlong() && !view.lost() && options_.session.lock_delay_ms != 0) {
    // The core releases a lock that has passed its limit, after the lock delay.
    view.set_limit(0, local_ns());
    static_cast<void>(view.state(local_ns()));
  }
  work_.remove(work);
  if (work_.is_closing()) wake_thread();
}

client::Standing Client::standing_of(client::LockView& view, Nanoseconds now_ns) {
  using enum client::Standing;
  if (work_.is_closing() || view.was_told()) return kLost;
  const client::Standing standing = view.standing(now_ns);
  if (standing != kHeld || now_ns < view.steps_until_ns()) return standing;
  if (view.may_resume()) return kSuspended;
  view.mark_end(wire::kGivenUp);
  view.mark_told();
  has_told_ = true;
  return kLost;
}

// A program need not release a lock that it knows to be lost, although the lease may recover.
void Client::end_told_locks(const client::LocalTime& now) {
  core_.visit_holds([&](const client::LockName& name, std::uint64_t token, const auto& view) {
    if (view->was_told())
      core_.limits().shorten(view, name, token, client::kUsualGraceNs, now.local_ns);
  });
}

void Client::serve_work(const client::LocalTime& now) {
  if (has_told_.exchange(false)) end_told_locks(now);
  if (work_.take_renewal(now.local_ns)) core_.renew_now(now);
  if (work_.take_close(now.local_ns)) core_.close(now);
}

bool Client::is_closing() const {
  if (!is_ours()) return true;
  const Held held(mutex_);
  return stopping_ || work_.is_closing();
}

void Client::begin_close() {
  if (!is_ours()) return;
  Held held(mutex_);
  if (stopping_ || work_.is_closing()) return;
  constexpr Nanoseconds kDistantNs = 20 * kMillisecond;
  const client::LocalTime now = clock_->read();
  leaves_at_once_ = !options_.awaits_distant_close &&
                    core_.primary().round_trip_ns() >= kDistantNs && core_.is_at_rest(now);
  std::vector<std::shared_ptr<client::LockView>> locks;
  core_.visit_holds([&](const auto&, std::uint64_t, const auto& view) { locks.push_back(view); });
  work_.begin_close(std::move(locks), options_.patience_ns, now.local_ns);
  serve_work(now);
  if (!work_.has_closed()) core_.set_admission(client::AdmissionState::kShut, now);
  ++unsent_;
  pass_on(held);
  wake_thread();
}

void Client::close() {
  if (!is_ours()) return;
  begin_close();
  if (Held held(mutex_); !stopping_) {
    if (work_.runs_on(std::this_thread::get_id())) return;
    changed_.wait(held, [this] { return stopping_ || !work_.is_awaited(); });
    if (!stopping_) {
      serve_work(clock_->read());
      if (!work_.has_closed()) return;  // the client's thread closes after the last release
      ++unsent_;
      pass_on(held);
      wake_thread();
    }
    changed_.wait(held, [this] {
      return stopping_ || core_.is_closed() || (leaves_at_once_ && unsent_ == 0);
    });
  }
  stop();
}

void Client::abandon_work() {
  if (!is_ours()) return;
  begin_close();
  const Held held(mutex_);
  work_.forget_all();
  wake_thread();
}

void Client::close_all() {
  if (!is_ours()) return;
  begin_close();
  {
    const Held held(mutex_);
    work_.forget_locks();
  }
  close();
  abandon_work();
  close();
}

}  // namespace driftlock
