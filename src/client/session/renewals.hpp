// Renewals: when a session renews its lease. At most one renewal is queued or in flight.
#pragma once

#include <utility>

#include "src/client/session/nonce_source.hpp"
#include "src/client/session/outbox.hpp"
#include "src/client/session/session_lease.hpp"

namespace driftlock::client {

class Renewals {
 public:
  Renewals(const SessionLease& lease, Flights& flights, Outbox& outbox, NonceSource& nonces)
      : lease_(lease), flights_(flights), outbox_(outbox), nonces_(nonces) {}

  // A renewal may ask for `slots_max` request slots.
  void begin_session(std::uint8_t slots_max, const LocalTime& now) {
    slots_on_offer_ = slots_max > flights_.slot_count() ? slots_max : 0;
    slots_wanted_ = 0;
    heard_loss_ = 0;
    answered(true, now.local_ns);
  }
  [[nodiscard]] bool is_under_way() const { return is_under_way_; }
  [[nodiscard]] Nanoseconds wake_at(bool holds_locks) const {
    if (is_under_way_) return kNever;
    const Nanoseconds at_ns = holds_locks ? std::min(due_ns_, due_for_grace_ns()) : due_ns_;
    // Parked waits send nothing. Renewals notice a restart for them, and keep a NAT open for
    // pushes.
    return outbox_.has_parked() ? std::min(at_ns, last_sent_ns_ + kSecond) : at_ns;
  }
  void turn(const LocalTime& now, bool holds_locks) {
    if (now.local_ns < wake_at(holds_locks)) return;
    is_under_way_ = true;
    outbox_.add_own(wire::Op::kRenew, now);
  }
  // Renews at the next turn. A renewal in flight may be lost, so it is repeated if it is older than
  // `pause_ns`.
  void hurry(Nanoseconds pause_ns, const LocalTime& now) {
    due_ns_ = now.local_ns;
    Flight* flight = in_flight();
    if (flight != nullptr && now.local_ns >= saturating_add(flight->last_sent_ns, pause_ns))
      flights_.send_at(*flight, now.local_ns);
  }
  void answered(bool is_renewed, Nanoseconds sent_ns) {
    constexpr double kSpread = 0.1;
    is_under_way_ = false;
    due_ns_ = last_sent_ns_ = sent_ns;
    if (is_renewed) renewed_ns_ = sent_ns;
    if (!std::exchange(has_new_loss_, false))
      due_ns_ += nonces_.jittered(lease_.renewal_gap(sent_ns, is_renewed ? 3 : 10), kSpread);
    const Nanoseconds term_ns = lease_.plain_term_ns();
    rested_ns_ = sent_ns + std::max(term_ns / 20, least_renewal_gap(term_ns));
  }
  // When the last successful renewal was first sent.
  [[nodiscard]] Nanoseconds renewed_ns() const { return renewed_ns_; }
  // Call after the outbox was cleared, or a dropped renewal would keep request slot 0 reserved.
  void forget_queued() { is_under_way_ = in_flight() != nullptr; }

  // An answer reports one revoked hold, whose push may have been lost. The next renewal follows at
  // once, to acknowledge it and fetch the next. False if `token` is no news.
  [[nodiscard]] bool hear_loss(std::uint64_t token) {
    has_new_loss_ = token != 0 && std::exchange(heard_loss_, token) != token;
    return has_new_loss_;
  }
  [[nodiscard]] std::uint64_t heard_loss() const { return heard_loss_; }

  // The first time that all request slots are busy, a renewal asks for more at once. If the node
  // has none, the regular renewals keep asking.
  void ask_for_slots_if_full(const LocalTime& now) {
    if (slots_on_offer_ == 0 || is_under_way_ || flights_.has_room(Need::kSlotToTry, false)) return;
    slots_wanted_ = std::exchange(slots_on_offer_, 0);
    due_ns_ = now.local_ns;
  }
  [[nodiscard]] std::uint8_t slots_on_offer() const { return slots_on_offer_; }
  [[nodiscard]] std::uint8_t slots_wanted() const { return slots_wanted_; }

 private:
  // A holder outlasts an outage of two thirds of the term, and then still has its grace. A grant
  // extends the lease too, so a short hold causes no renewal.
  [[nodiscard]] Nanoseconds due_for_grace_ns() const {
    return std::max(rested_ns_, lease_.early_renewal_ns());
  }
  [[nodiscard]] Flight* in_flight() {
    Flight* first = flights_.in_slot(0);
    return first != nullptr && first->record.op == wire::Op::kRenew ? first : nullptr;
  }

  const SessionLease& lease_;
  Flights& flights_;
  Outbox& outbox_;
  NonceSource& nonces_;
  Nanoseconds due_ns_ = kNever;
  Nanoseconds last_sent_ns_ = 0;
  Nanoseconds rested_ns_ = 0;  // no early renewal is due before then
  Nanoseconds renewed_ns_ = kLongAgo;
  std::uint64_t heard_loss_ = 0;
  std::uint8_t slots_on_offer_ = 0;  // 0 once they are wanted
  std::uint8_t slots_wanted_ = 0;
  bool has_new_loss_ = false;
  bool is_under_way_ = false;
};

}  // namespace driftlock::client
