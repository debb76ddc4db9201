#include "src/client/session/request_records.hpp"

#include <algorithm>
#include <bit>

#include "src/base/mark.hpp"
#include "src/wire/map_runs.hpp"

namespace driftlock::client {
namespace {

void fill_release(std::uint64_t token, const HeldLocks& held, wire::ReleaseRequest& record) {
  record.token = held.newest(token);
  const HeldLock* lock = held.find(record.token);
  if (lock == nullptr) {
    record.flags = wire::kHeldNoMore;
  } else if (lock->early != EarlyUse::kNone) {
    record.flags = wire::kUsedInAdvance;
    record.used_after_us = lock->used_after_us;
  }
  if (lock == nullptr || lock->view == nullptr) return;
  if (lock->view->is_overlong()) record.flags |= wire::kOverlong;
  record.flags |= lock->view->end_flags();
}

void fill_page(const Operation& operation, wire::Request& record) {
  if (operation.op == wire::Op::kSlotMap) {
    auto& part = wire::as<wire::SlotMapRequest>(record);
    part.flags = wire::kWithIpv6 | wire::kInRuns;
    part.offset = operation.page_from;
    part.unreachable = operation.unreachable;
  } else if (operation.op == wire::Op::kHeld) {
    wire::as<wire::HeldRequest>(record).page = operation.page_from;
  } else if (operation.op == wire::Op::kQuery && operation.asks_who) {
    if (operation.wait_ns > 0) record.flags = wire::kNextChange;
    wire::as<wire::QueryRequest>(record).after_change = operation.page_from;
  } else {
    return;
  }
  wire::as<wire::ContinuedRequest>(record).more_count = wire::kOpsSentMax - 1;
}

bool fill_cancel(OperationId given_up, Flights& flights, wire::CancelRequest& record) {
  const Flight* flight = flights.find(given_up);
  if (flight == nullptr) return false;
  record.other_slot = flight->record.slot;
  record.other_sequence = flight->record.sequence;
  return true;
}

// The next owner counts a hold once, in the mode that its client knew, whatever the former owner
// answered later.
bool is_about_a_moved_hold(const Flight& flight, const wire::Reply& reply, const HeldLocks& held) {
  const bool missed_it = reply.op == wire::Op::kConvert && reply.status == wire::Status::kNotHeld;
  if (flight.moved_tokens.empty() || (reply.status != wire::Status::kOk && !missed_it))
    return false;
  const auto has_moved = [&](std::uint64_t token) {
    return std::ranges::find(flight.moved_tokens, held.newest(token)) != flight.moved_tokens.end();
  };
  DRIFTLOCK_MARK("conversion-crosses-reclaim", reply.op == wire::Op::kConvert);
  if (reply.op == wire::Op::kConvert) return true;
  DRIFTLOCK_MARK("late-answer-of-a-moved-hold",
                 reply.op == wire::Op::kAcquire && has_moved(reply.token));
  if (reply.op == wire::Op::kAcquire) return has_moved(reply.token);
  return std::ranges::any_of(flight.grants,
                             [&](const wire::Grant& grant) { return has_moved(grant.token); });
}

}  // namespace

wire::Reply unless_moved(const Flight& flight, const wire::Reply& reply, const HeldLocks& held) {
  if (!is_about_a_moved_hold(flight, reply, held)) return reply;
  wire::Reply moved = answer_to(flight.record, wire::Status::kWrongOwner);
  wire::as<wire::RedirectReply>(moved).is_divided = flight.group.empty() ? 0 : 1;
  return moved;
}

bool fill_record(const Operation& operation, OperationId cancels, const HeldLocks& held,
                 Flights& flights, wire::Request& record) {
  if (operation.op == wire::Op::kProbeReport) {
    record = std::bit_cast<wire::Request>(operation.report);
    return true;
  }
  record.op = operation.op;
  record.mode = operation.mode;
  record.namespace_id = operation.name.namespace_id;
  record.key_length = operation.name.length;
  record.key = operation.name.bytes;
  switch (operation.op) {
    case wire::Op::kAcquire: {
      auto& acquire = wire::as<wire::AcquireRequest>(record);
      acquire.permits = operation.permits;
      acquire.permits_max = operation.permits_max;
      acquire.wait_ns = static_cast<std::uint64_t>(operation.wait_ns);
      acquire.standing = wire::standing_of(operation.priority, operation.stands_by);
      if (operation.take_over) acquire.flags = wire::kTakeOver;
      if (operation.asks_to_yield) acquire.flags |= wire::kAsksYield;
      if (operation.resizes) acquire.flags |= wire::kResizes;
      break;
    }
    case wire::Op::kAcquireGroup:
      wire::as<wire::AcquireGroupRequest>(record).wait_ns =
          static_cast<std::uint64_t>(operation.wait_ns);
      break;
    case wire::Op::kConvert: {
      auto& convert = wire::as<wire::ConvertRequest>(record);
      convert.token = held.newest(operation.token);
      convert.wait_ns = operation.wait_ns;
      break;
    }
    case wire::Op::kRelease:
      fill_release(operation.token, held, wire::as<wire::ReleaseRequest>(record));
      break;
    case wire::Op::kReclaimComplete:
      wire::as<wire::ReclaimCompleteRequest>(record).map_version = operation.map_version;
      wire::as<wire::ReclaimCompleteRequest>(record).former_life = operation.serial;
      break;
    case wire::Op::kPlace:
      wire::as<wire::LeaveRequest>(record).place = operation.token;
      break;
    case wire::Op::kCancel:
      return fill_cancel(cancels, flights, wire::as<wire::CancelRequest>(record));
    default:
      fill_page(operation, record);
      break;
  }
  return true;
}

namespace {

// Returns how many bytes fit.
std::size_t fill_bodies(const std::string& text, Flight& flight) {
  constexpr std::size_t kBody = sizeof(wire::More::body);
  const std::size_t bytes = std::min(text.size(), (wire::kOpsSentMax - 1) * kBody);
  flight.more.assign(std::max<std::size_t>((bytes + kBody - 1) / kBody, 1), wire::More{});
  for (std::size_t i = 0; i < bytes; ++i) {
    flight.more[i / kBody].body[i % kBody] = static_cast<std::uint8_t>(text[i]);
  }
  return bytes;
}

}  // namespace

void fill_items(const std::string& items, Flight& flight) {
  flight.items = items;
  fill_bodies(static_cast<char>(wire::as<wire::AcquireRequest>(flight.record).standing) + items,
              flight);
}

wire::AcquireRequest record_of_item(const Flight& flight, const wire::Reply& reply) {
  wire::AcquireRequest record = wire::as<wire::AcquireRequest>(flight.record);
  const auto& granted = wire::as<wire::ItemReply>(reply);
  const KeyText item = ItemList(flight.items).at(granted.item);
  const KeyText key = ItemKey{as_text(record.key_bytes()), item.view(), granted.suffix}.text();
  record.key_length = static_cast<std::uint8_t>(key.bytes().size());
  std::ranges::copy(key.bytes(), record.key.begin());
  return record;
}

void fill_text(const std::string& text, Flight& flight) {
  const std::size_t bytes = fill_bodies(text, flight);
  wire::as<wire::ContinuedRequest>(flight.record).more_count =
      static_cast<std::uint8_t>(flight.more.size());
  if (flight.record.op == wire::Op::kDescribe) {
    wire::as<wire::DescribeRequest>(flight.record).text_bytes = bytes;
  } else {
    wire::as<wire::TextRequest>(flight.record).text_bytes = static_cast<std::uint16_t>(bytes);
  }
}

void fill_text_request(const Operation& operation, Flight& flight) {
  fill_text(operation.text, flight);
  auto& record = wire::as<wire::TextRequest>(flight.record);
  record.token = operation.token;
  record.argument = operation.argument();
  if (operation.op == wire::Op::kGetValue || operation.op == wire::Op::kList)
    record.more_count = wire::kOpsSentMax - 1;
}

bool fill_group(const std::vector<GroupMember>& group, Flight& flight) {
  if (group.empty() || group.size() > wire::kGroupKeysMax) return false;
  std::vector<std::uint8_t> names;
  for (const GroupMember& member : group) {
    const auto head = std::bit_cast<std::array<std::uint8_t, sizeof(wire::GroupName)>>(
        wire::GroupName{member.name.namespace_id, member.mode, member.name.length});
    names.insert(names.end(), head.begin(), head.end());
    names.insert(names.end(), member.name.bytes.begin(),
                 member.name.bytes.begin() + member.name.length);
  }
  constexpr std::size_t kBody = sizeof(wire::More::body);
  flight.record.key_length = 0;
  flight.record.key = {};
  if (names.size() > (wire::kOpsSentMax - 1) * kBody) {
    flight.record.flags |= wire::kNamesInKey;
    std::copy_n(names.begin(), wire::kKeyBytesMax, flight.record.key.begin());
    names.erase(names.begin(), names.begin() + wire::kKeyBytesMax);
  }
  const std::size_t records =
      std::max((names.size() + kBody - 1) / kBody, wire::more_records(group.size()));
  if (records + 1 > wire::kOpsMax) return false;
  flight.group = group;
  flight.more.assign(records, wire::More{});
  for (std::size_t i = 0; i < names.size(); ++i) flight.more[i / kBody].body[i % kBody] = names[i];
  auto& record = wire::as<wire::AcquireGroupRequest>(flight.record);
  record.lock_count = static_cast<std::uint16_t>(group.size());
  record.more_count = static_cast<std::uint8_t>(records);
  return true;
}

void store_salted(std::uint8_t* out, const Flight& flight) {
  constexpr std::size_t kUnusedAt = 12;
  constexpr std::size_t kTimeAt = 24;
  const wire::Request& record = flight.record;
  wire::store(out, record);
  if (flight.is_for_item()) [[unlikely]] {
    wire::AcquireItemRequest sent = wire::as<wire::AcquireItemRequest>(record);
    sent.op = wire::Op::kAcquireItem;
    sent.more_count = static_cast<std::uint8_t>(flight.more.size());
    wire::store(out, sent);
  }
  if (flight.salt == 0) return;
  if (record.op == wire::Op::kRenew || record.op == wire::Op::kAcquireGroup) {
    wire::store(out + kUnusedAt + 2, static_cast<std::uint16_t>(flight.salt));
    if ((record.flags & wire::kNamesInKey) == 0) wire::store(out + wire::kKeyOffset, flight.salt);
  } else if (record.mode != wire::Mode::kSemaphore) {
    wire::store(out + kUnusedAt, flight.salt);
  } else if (record.op == wire::Op::kAcquire && (record.flags & wire::kFromPlace) == 0) {
    const auto time_ns = wire::load<Nanoseconds>(out + kTimeAt);
    wire::store(out + kTimeAt,
                time_ns != 0 ? time_ns ^ (flight.salt % 1024) : -Nanoseconds{flight.salt});
  }
}

wire::Reply answer_to(const wire::Request& record, wire::Status status) {
  wire::Reply reply;
  reply.op = record.op;
  reply.status = status;
  reply.mode = record.mode;
  return reply;
}

void write_header(std::span<std::uint8_t> out, std::uint64_t signer, std::uint64_t nonce,
                  std::size_t op_count, std::uint32_t epoch, const LocalTime& now) {
  wire::Header header;
  header.length = static_cast<std::uint16_t>(wire::datagram_bytes(op_count));
  header.session_id = signer;
  header.nonce = nonce;
  header.time_ns = now.tai_ns;
  if (now.state != ClockState::kLost) {
    const Nanoseconds error = std::max(now.tai.latest - now.tai_ns, now.tai_ns - now.tai.earliest);
    if (error < wire::kUnknownError) header.error_ns = static_cast<std::uint32_t>(error);
  }
  header.clock_state = static_cast<std::uint8_t>(now.state);
  header.stamp_source = wire::kStepUnit;
  header.op_count = static_cast<std::uint8_t>(op_count);
  header.epoch = epoch;
  wire::store(out.data(), header);
}

}  // namespace driftlock::client
