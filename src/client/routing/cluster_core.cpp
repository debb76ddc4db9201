#include "src/client/routing/cluster_core.hpp"

#include <algorithm>
#include <utility>

#include "src/base/mark.hpp"

namespace driftlock::client {
namespace {

SessionOptions completed(SessionOptions options, const SecretKey& seed) {
  if (options.may_resume())
    options.take_advances = false;  // a node records only holds that it knows
  if (options.term_ns > 0)
    options.retry_min_ns = std::min(options.retry_min_ns, least_renewal_gap(options.term_ns));
  // So that a node sees which sessions belong together: who waits in one may hold a lock in
  // another.
  constexpr std::array<std::uint8_t, 4> kLabel{'l', 'i', 'f', 'e'};
  options.life = wire::load<std::uint64_t>(compute_mac(seed, kLabel).data());
  return options;
}

}  // namespace

ClusterCore::ClusterCore(const SessionOptions& options, const SecretKey& seed,
                         std::vector<Endpoint> servers)
    : options_(completed(options, seed)), router_(options_, seed, std::move(servers), memory_) {}

void ClusterCore::open(const LocalTime& now) {
  told_open_ = told_closed_ = false;
  if (farewell_.end()) change_life(now);
  router_.open(now);
}

void ClusterCore::close(const LocalTime& now) {
  if (!router_.is_closing() && map_version() != 0 && options_.fresh_random && reclaims_.may_tell())
    farewell_.begin(will(), now.local_ns);
  operations_.close(now);
  reclaims_.close();
  router_.close(now);
  collect(now);
}

bool ClusterCore::idle() const {
  return operations_.idle() && reclaims_.homeless().empty() &&
         std::ranges::all_of(router_.links(), [](const auto& link) { return link->core().idle(); });
}

bool ClusterCore::is_at_rest(const LocalTime& now) const {
  return idle() && locks_held() == 0 && !lacks_map() && !reclaims_.has_successors() &&
         std::ranges::none_of(router_.links(),
                              [&](const auto& link) { return link->is_mute(now); });
}

void ClusterCore::receive(const Endpoint& from, std::span<const std::uint8_t> datagram,
                          const LocalTime& now) {
  Link* link = router_.heard_from(from);
  if (link == nullptr) return;
  link->touch().receive(datagram, now);
  turn(now);
}

void ClusterCore::turn(const LocalTime& now) {
  router_.open_servers(now);
  collect(now);
  if (router_.is_closing()) return;
  router_.forget_unopened();
  router_.fetch().turn(now);
  operations_.turn(now);
  reclaims_.turn(now);
}

Nanoseconds ClusterCore::wake_at() const {
  Nanoseconds at = kNever;
  for (const auto& link : router_.links()) at = std::min(at, link->wake_at());
  if (router_.is_closing()) return std::min(at, farewell_at());  // nothing else goes on
  return std::min({at, router_.next_server_at(), reclaims_.wake_at(), operations_.wake_at(),
                   router_.fetch().wake_at()});
}

std::size_t ClusterCore::next_datagram(const LocalTime& now, std::span<std::uint8_t> out,
                                       Endpoint& to) {
  turn(now);
  if (router_.is_closing() && now.local_ns >= farewell_at()) [[unlikely]]
    return farewell_.next_datagram(now.local_ns, out, to);
  if (router_.may_have_idle(now)) [[unlikely]] {
    if (const std::size_t bytes = close_idle(now, out, to); bytes != 0) return bytes;
  }
  for (;;) {
    const bool was_fed = operations_.has_deferred() && operations_.feed_sessions(now);
    if (const std::size_t bytes = next_of_sessions(now, out, to); bytes != 0 || !was_fed)
      return bytes;
  }
}

// The close is sent once. If it is lost, the session's lease runs out. A lock that is being
// reclaimed is protected only while its former owner lists the session, so all sessions stay.
std::size_t ClusterCore::close_idle(const LocalTime& now, std::span<std::uint8_t> out,
                                    Endpoint& to) {
  const std::unique_ptr<Link> link = router_.take_idle(reclaims_.locks_moving() != 0, now);
  if (link == nullptr) return 0;
  DRIFTLOCK_MARK("idle-session-closed", link->core().is_open());
  link->touch().close(now);
  const std::size_t bytes = link->touch().next_datagram(now, out);
  to = link->endpoint;
  router_.retire(*link);
  return bytes;
}

std::size_t ClusterCore::next_of_sessions(const LocalTime& now, std::span<std::uint8_t> out,
                                          Endpoint& to) {
  for (std::size_t i = 0; i < router_.links().size(); ++i) {
    Link& link = *router_.links()[i];
    if (link.settled() && now.local_ns < link.wake_at()) continue;
    const std::size_t bytes = link.touch().next_datagram(now, out);
    if (bytes != 0) {
      to = link.endpoint;
      router_.note_sent(link, now);
      return bytes;
    }
    link.settle();
    collect(link, now);  // which may touch it again
  }
  return 0;
}

std::size_t ClusterCore::next_segment(const LocalTime& now, std::span<std::uint8_t> out,
                                      const Endpoint& to) {
  Link& link = router_.link_to(to, now);
  if (!link.core().takes_segments()) return 0;
  operations_.feed_sessions(now);
  return link.touch().next_datagram(now, out);
}

void ClusterCore::collect(const LocalTime& now) {
  for (std::size_t i = 0; i < router_.links().size(); ++i) {
    if (!router_.links()[i]->settled()) collect(*router_.links()[i], now);
  }
}

void ClusterCore::collect(Link& link, const LocalTime& now) {
  link.drain().pass_completions(operations_.completions(), [&](Completion& completion) {
    if (!router_.fetch().awaits(link, completion.id))
      return operations_.settle(link, completion, now);
    if (router_.fetch().take(completion, now)) {
      router_.use_own_address(link, wire::as<wire::SlotMapReply>(completion.reply).own_address,
                              now);
      apply_map(now);
    }
    return false;
  });
  if (link.core().has_locks_to_pass_on()) reclaims_.collect_locks(link, now);
  Event event;
  while (link.drain().next_event(event)) {
    if (event.kind == EventKind::kOpened) has_used_life_ = true;
    if (link.core().awaited_life() != 0) reclaims_.note_restart();
    if (event.kind == EventKind::kLost || event.kind == EventKind::kNodeHint)
      change_life_if_free(now);
    if (event.kind == EventKind::kRevoked || event.locks != 0) reclaims_.note_loss();
    if (event.kind == EventKind::kReclaimed && reclaims_.postpones_reclaimed()) continue;
    if (event.kind == EventKind::kResumed) reclaims_.note_resumed(event.token);
    const bool alone = router_.links().size() == 1 && !options_.may_resume();
    if (event.kind == EventKind::kOpened && std::exchange(told_open_, true) && !alone) continue;
    // A session that held nothing any more is no loss to the client.
    if (event.kind == EventKind::kLost && !alone && event.locks == 0) continue;
    const bool bare = link.core().locks_held() == 0 && !alone;
    if (bare && (event.kind == EventKind::kSafe || event.kind == EventKind::kJeopardy)) continue;
    if (event.kind == EventKind::kClosed &&
        (!router_.is_closing() || !router_.is_closed() || std::exchange(told_closed_, true))) {
      continue;
    }
    events_.push_back(event);
  }
  if (has_used_life_) return;
  change_life_after_silence(link, now);
  // An operation that went out without a map learns of its owner in the usual way.
  const std::unique_ptr<FirstMap> first = link.drain().take_first_map();
  if (first != nullptr && operations_.idle() &&
      router_.take_first_map(link, std::move(*first), now))
    apply_map(now);
}

// Copies of a process must not stay one incarnation: the death of one would free the other's locks.
// A copy cannot tell that it is one, but it has lost its sessions.
void ClusterCore::change_life_if_free(const LocalTime& now) {
  const auto is_trusted = [](const auto& link) { return link->core().is_trusted(); };
  if (!has_used_life_ || !options_.fresh_random || locks_held() != 0 ||
      std::ranges::any_of(router_.links(), is_trusted))
    return;
  has_used_life_ = false;
  opens_trusted_ = 1;
  change_life(now);
}

// The process may have been copied while it waited for a node. The limit doubles, so that a client
// on a slow path still gets a session.
void ClusterCore::change_life_after_silence(const Link& link, const LocalTime& now) {
  if (link.core().opens_for_cookie() <= opens_trusted_ || !options_.fresh_random) return;
  opens_trusted_ *= 2;
  change_life(now);
}

void ClusterCore::change_life(const LocalTime& now) {
  options_.life = options_.fresh_random();
  for (const auto& link : router_.links()) link->touch().set_life(options_.life, now);
}

void ClusterCore::apply_map(const LocalTime& now) {
  reclaims_.find_successors(now);
  reclaims_.move_held(now);
  operations_.leave_former_owners(now);
  router_.keep_a_spare(now);
  for (const auto& link : router_.links()) link->touch().know_map(router_.map().version(), now);
}

bool ClusterCore::has_completion() const {
  return !operations_.completions().empty() ||
         std::any_of(router_.links().begin(), router_.links().end(),
                     [](const auto& link) { return link->core().has_completion(); });
}

bool ClusterCore::next_completion(Completion& completion) {
  if (operations_.completions().empty()) return false;
  completion = std::move(operations_.completions().front());
  operations_.completions().pop_front();
  return true;
}

bool ClusterCore::next_event(Event& event) {
  if (events_.empty()) return false;
  event = events_.front();
  events_.pop_front();
  return true;
}

void ClusterCore::renew_now(const LocalTime& now) {
  for (const auto& link : router_.links()) {
    if (link->core().locks_held() != 0) link->touch().renew_now(now);
  }
}

void ClusterCore::set_term(Nanoseconds term_ns, Nanoseconds added_ns, const LocalTime& now) {
  options_.term_ns = term_ns;
  options_.added_term_ns = added_ns;
  for (const auto& link : router_.links()) link->touch().set_term(term_ns, added_ns, now);
}

bool ClusterCore::expects_early_pushes() const {
  return options_.take_advances && std::ranges::any_of(router_.links(), [](const auto& link) {
           return link->core().expects_early_pushes();
         });
}

std::size_t ClusterCore::locks_held() const {
  std::size_t count = reclaims_.homeless().size();
  for (const auto& link : router_.links()) count += link->core().locks_held();
  return count;
}

SessionCounters ClusterCore::counters() const {
  return router_.counters();
}

}  // namespace driftlock::client
