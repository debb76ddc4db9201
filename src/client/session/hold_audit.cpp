#include "src/client/session/hold_audit.hpp"

#include <algorithm>

namespace driftlock::client {

void HoldAudit::compare(const wire::RenewReply& renewal, bool should_agree, const LocalTime& now) {
  // Between two tries to reclaim it, a lock is outside this session, though the node may have it.
  const bool has_reclaimed =
      std::exchange(last_reclaim_, moves_.last_reclaim()) != moves_.last_reclaim();
  should_agree = should_agree && is_audited_ && moves_.adopting() == 0 && !has_reclaimed;
  const HoldDigest before =
      std::exchange(difference_, should_agree ? renewal.hold_digest - held_.digest() : 0);
  if (difference_ != 0 && difference_ == before && !listing_ &&
      !has_old_request(renewal.waiting_slots)) {
    listing_ = Listing{difference_, renewal.map_version, flights_.locks_taken_again()};
    for (const auto& [token, held] : held_) {
      if (held.early == EarlyUse::kNone) listing_->unlisted.insert(token);
    }
    ask_page(0, now);
  }
  compared_ns_ = now.local_ns;
}

// Whether a request may have caused the difference at the previous renewal, or is about to end it.
bool HoldAudit::has_old_request(std::uint64_t waiting_slots) const {
  if (!outbox_.empty() && outbox_.pending().front().is_urgent) return true;
  return flights_.any([&](const Flight& flight) {
    if (flight.record.slot == wire::kNoSlot || flight.record.op == wire::Op::kRenew) return false;
    if (flight.record.slot < wire::kWaitSlotsMax && (waiting_slots >> flight.record.slot & 1U) != 0)
      return false;
    return flight.first_sent_ns <= compared_ns_ || flight.asker != Asker::kProgram;
  });
}

void HoldAudit::ask_page(std::uint64_t from, const LocalTime& now) {
  wire::HeldRequest record;
  record.flags = wire::kOfThisSession;
  record.page = from;
  record.more_count = wire::kOpsSentMax - 1;
  outbox_.add_own_last(record.op, now).ready = wire::as<wire::Request>(record);
}

void HoldAudit::take_page(const wire::HeldReply& reply, std::span<const std::uint8_t> page,
                          const LocalTime& now) {
  if (!listing_) return;
  if (reply.status != wire::Status::kOk || reply.map_version != listing_->map_version)
    return listing_.reset();
  for (; page.size() >= sizeof(wire::HeldRecord); page = page.subspan(sizeof(wire::HeldRecord))) {
    const auto record = wire::load<wire::HeldRecord>(page.data());
    if (record.key_length == 0 || record.key_length > wire::kKeyBytesMax) break;
    const std::uint64_t token = record.token;
    if (listing_->unlisted.erase(token) == 0 && !held_.contains(token))
      listing_->strays.push_back(record);
  }
  if (reply.next_page != 0) return ask_page(reply.next_page, now);
  repair(*std::move(listing_), now);
  listing_.reset();
}

void HoldAudit::repair(Listing listing, const LocalTime& now) {
  std::erase_if(listing.unlisted, [this](std::uint64_t token) {
    const HeldLock* held = held_.find(token);
    return held == nullptr || held->releasing != 0;
  });
  std::erase_if(listing.strays, [&](const auto& each) {
    // An unanswered acquire may have re-entered the hold, and so be about to bring its token.
    // If it was answered during the listing, the hold may have ended since.
    const LockName name = name_in(each);
    return held_.contains(each.token) || flights_.may_take_again(name) ||
           std::ranges::count(listing.taken_again, name) != 0;
  });
  for (const std::uint64_t token : listing.unlisted) listing.difference += digest_of_hold(token);
  for (const auto& stray : listing.strays) listing.difference -= digest_of_hold(stray.token);
  if (listing.difference != 0) return;
  repairs_ += listing.unlisted.size() + listing.strays.size();
  difference_ = 0;
  for (const std::uint64_t token : listing.unlisted) held_.revoke(token);
  for (const auto& stray : listing.strays) {
    wire::AcquireRequest named;
    named.name_lock_of(stray);
    if (listing.map_version == 0) {
      outbox_.release(name_in(named), stray.token, 0, now);
    } else {
      moves_.abandon_hold(named, stray.token,
                          false);  // unless the client has it outside this session
    }
  }
}

std::uint8_t HoldAudit::take_repairs() {
  const std::size_t told = std::min<std::size_t>(repairs_, UINT8_MAX);
  repairs_ -= told;
  return static_cast<std::uint8_t>(told);
}

}  // namespace driftlock::client
