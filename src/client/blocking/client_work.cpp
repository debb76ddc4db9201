// Client: work under its locks, and the close that waits for that work.
#include "src/client/blocking/client.hpp"

namespace driftlock {

std::shared_ptr<client::Work> Client::begin_work(const std::shared_ptr<client::LockView>& view,
                                                 const client::WorkTerms& terms) {
  if (!is_ours()) return nullptr;
  const Held held(mutex_);
  const Nanoseconds now_ns = local_ns();
  if (work_.is_closing() || view->state(now_ns) == client::HolderState::kLost) return nullptr;
  // In a cluster, the lock's node may give a longer term than the first node.
  const Nanoseconds term_ns =
      std::max(core_.primary().term_ns(), saturating_add(view->granted_until_ns(), -now_ns));
  auto work = std::make_shared<client::Work>(view, terms, term_ns);
  if (work->left_ns(now_ns) == 0) return nullptr;
  work_.add(work);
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

void Client::abandon_work() {
  if (!is_ours()) return;
  const Held held(mutex_);
  work_.forget_all();
  wake_thread();
}

void Client::serve_work(const client::LocalTime& now) {
  if (work_.take_renewal(now.local_ns)) core_.renew_now(now);
  if (work_.take_close(now.local_ns)) core_.close(now);
}

bool Client::is_closing() const {
  if (!is_ours()) return true;
  const Held held(mutex_);
  return stopping_ || work_.is_closing();
}

void Client::close() {
  if (!is_ours()) return;
  if (Held held(mutex_); !stopping_) {
    work_.begin_close(options_.patience_ns, local_ns());
    serve_work(clock_->read());
    ++unsent_;
    pass_on(held);
    wake_thread();
    if (work_.runs_on(std::this_thread::get_id())) return;
    changed_.wait(held, [this] { return stopping_ || (work_.has_closed() && core_.is_closed()); });
  }
  stop();
}

}  // namespace driftlock
