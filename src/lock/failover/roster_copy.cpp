#include "src/lock/failover/roster_copy.hpp"

#include <algorithm>
#include <atomic>
#include <cstring>

namespace driftlock {
namespace {

// The memory is an array of cells: the head, the carried entries, then one for each session. Only
// this machine reads it, so the cells have the compiler's layout. Another layout needs another tag.
constexpr std::uint32_t kRosterTag = 0x31524C44;  // "DLR1"
constexpr std::size_t kCellBytes = 1024;
constexpr std::uint32_t kCarriedSession = UINT32_MAX;

struct CopyHead {
  std::uint32_t tag = 0;  // 0 during a change
  RosterOwner owner;
  std::bitset<kSlotCount> slots;
  std::bitset<kSlotCount> carried_slots;
};
static_assert(sizeof(CopyHead) <= kCellBytes && sizeof(SessionNews) <= kCellBytes);
static_assert(std::is_trivially_copyable_v<SessionNews>);

template <typename Cell>
Cell cell_at(std::span<const std::byte> bytes, std::size_t offset) {
  Cell cell;
  std::memcpy(&cell, &bytes[offset], sizeof(cell));
  return cell;
}

}  // namespace

RosterCopy::RosterCopy(const RosterOwner& owner, Grow grow)
    : grow_(std::move(grow)), memory_(grow_(bytes_for(0))) {
  write(offsetof(CopyHead, owner), &owner, sizeof(owner));
}

std::size_t RosterCopy::bytes_for(std::uint32_t sessions) {
  return (std::size_t{sessions} + 1) * kCellBytes;
}

void RosterCopy::put(SessionNews news, Nanoseconds now_ns) {
  news.lease.term_ns = std::max(news.lease.term_ns, saturating_add(news.lease.until_ns, -now_ns));
  write_cell(carried_ + news.session, news);
}

void RosterCopy::write_cell(std::uint32_t cell, const SessionNews& news) {
  write(bytes_for(cell), &news, offsetof(SessionNews, locks) + news.lock_count * sizeof(LockPrint));
}

// The slots come last, because the entries count only for them.
void RosterCopy::carry(const FormerRoster& former) {
  for (const auto* entries : {&former.sessions, &former.carried}) {
    for (const RosterEntry& entry : *entries) {
      SessionNews news{.session = kCarriedSession,
                       .lease = entry.lease,
                       .lock_count = static_cast<std::uint16_t>(entry.locks.size()),
                       .namespace_count = static_cast<std::uint16_t>(entry.namespaces.size())};
      std::ranges::copy(entry.locks, news.locks.begin());
      std::ranges::copy(entry.namespaces, news.namespaces.begin());
      write_cell(carried_++, news);
    }
  }
  const std::bitset<kSlotCount> slots = former.slots | former.carried_slots;
  write(offsetof(CopyHead, carried_slots), &slots, sizeof(slots));
}

void RosterCopy::put(const ListedSlots& listed) {
  write(offsetof(CopyHead, slots), &listed.slots, sizeof(listed.slots));
}

// A signal ends the process between two instructions, so only the compiler must keep the order.
void RosterCopy::set_tag(std::uint32_t tag) {
  std::atomic_signal_fence(std::memory_order_seq_cst);
  std::memcpy(memory_.data(), &tag, sizeof(tag));
  std::atomic_signal_fence(std::memory_order_seq_cst);
}

void RosterCopy::write(std::size_t offset, const void* value, std::size_t bytes) {
  if (memory_.empty()) return;
  set_tag(0);
  if (offset >= memory_.size()) memory_ = grow_(offset + kCellBytes);
  if (memory_.empty()) return;
  std::memcpy(&memory_[offset], value, bytes);
  set_tag(kRosterTag);
}

std::optional<FormerRoster> RosterCopy::read(std::span<const std::byte> bytes) {
  if (bytes.empty() || bytes.size() % kCellBytes != 0) return std::nullopt;
  const auto head = cell_at<CopyHead>(bytes, 0);
  if (head.tag != kRosterTag) return std::nullopt;
  FormerRoster roster{head.owner, head.slots, {}, head.carried_slots & ~head.slots};
  for (std::size_t offset = kCellBytes; offset < bytes.size(); offset += kCellBytes) {
    const auto news = cell_at<SessionNews>(bytes, offset);
    if (news.lock_count > kListedLocksMax || news.namespace_count > kAskedMax) return std::nullopt;
    const bool is_carried = news.session == kCarriedSession;
    if (news.empty() || (is_carried && roster.carried_slots.none())) continue;
    (is_carried ? roster.carried : roster.sessions).push_back(news.entry());
  }
  return roster;
}

}  // namespace driftlock
