#include "src/client/routing/map_fetch.hpp"

#include <algorithm>

namespace driftlock::client {
namespace {

constexpr std::uint32_t kMapDoublings = 4;  // the limit of both backoffs
constexpr Nanoseconds kMapPatienceNs = 100 * kMillisecond;

}  // namespace

std::uint64_t MapFetch::silent_owner(const LocalTime& now) const {
  if (map_.version() == 0 || links_.size() < 2) return 0;
  for (const auto& link : links_) {
    // A node that has left the map matters only while an operation or a lock depends on it.
    const bool matters = link->was_owner || !link->ours.empty() || link->core().locks_held() != 0;
    if (matters && link->is_mute(now)) return map_.addresses().word(link->endpoint);
  }
  return 0;
}

bool MapFetch::lacks_map() const {
  return std::ranges::any_of(links_, [this](const auto& link) {
    return link->core().map_version_seen() > map_.version();
  });
}

void MapFetch::turn(const LocalTime& now) {
  turned_at_ns_ = now.local_ns;
  if (map_.version() == 0 && due_ns_ == kNever && !lacks_map()) return;  // the node is alone
  const std::uint64_t silent = silent_owner(now);
  if (silent == 0) silent_asked_ = 0;
  if (from_ != nullptr) return;
  const bool due = lacks_map() || now.local_ns >= due_ns_;
  if (!due && (silent == 0 || due_ns_ != kNever)) return;
  due_ns_ = kNever;
  if (silent != 0)
    due_ns_ = now.local_ns + (kMapAgainNs << std::min(silent_asked_++, kMapDoublings));
  bytes_.clear();
  if (Link* source = next_source(now)) return ask(*source, silent, now);
  due_ns_ = now.local_ns + kMapAgainNs;
}

// A node with a newer map, else the answering nodes in turn.
Link* MapFetch::next_source(const LocalTime& now) {
  const std::size_t first = sources_tried_++;
  Link* source = nullptr;
  for (std::size_t i = 0; i < links_.size(); ++i) {
    Link& link = *links_[(first + i) % links_.size()];
    if (!link.core().is_open() || link.is_mute(now)) continue;
    if (link.core().map_version_seen() > map_.version()) return &link;
    if (source == nullptr) source = &link;
  }
  return source;
}

void MapFetch::ask(Link& link, std::uint64_t unreachable, const LocalTime& now) {
  Operation operation;
  operation.op = wire::Op::kSlotMap;
  operation.page_from = bytes_.size();
  operation.unreachable = unreachable;
  operation.patience_ns =
      2 * link.core().round_trip_ns() + (kMapPatienceNs << std::min(failures_, kMapDoublings));
  from_ = &link;
  id_ = link.touch().submit(operation, now);
}

bool MapFetch::take(const Completion& completion, const LocalTime& now) {
  Link& link = *std::exchange(from_, nullptr);
  const auto& reply = wire::as<wire::SlotMapReply>(completion.reply);
  const bool told = completion.verdict == Verdict::kAnswered && reply.status == wire::Status::kOk;
  // A missing map does not prove that the node is alone.
  if (told && reply.map_version == 0 && reply.is_alone == 1) {
    map_.take_lone_node(link.endpoint, link.core().epoch());
    return true;
  }
  if (!told || reply.map_version == 0) {
    ++failures_;
    want_by(now.local_ns + kMapAgainNs);
    return false;
  }
  failures_ = 0;
  if (bytes_.empty()) version_ = reply.map_version;
  bytes_.insert(bytes_.end(), completion.page.begin(), completion.page.end());
  if (reply.map_version != version_) bytes_.clear();  // the map has changed between two pages
  if (bytes_.size() < reply.map_bytes) {
    ask(link, 0, now);
    return false;
  }
  bytes_.resize(reply.map_bytes);
  if (version_ < map_.version_told()) {  // this node lags behind another
    want_by(now.local_ns + kMapAgainNs);
    return false;
  }
  if (version_ > map_.version()) silent_asked_ = 0;
  return map_.take(version_, bytes_);
}

Nanoseconds MapFetch::wake_at() const {
  Nanoseconds at = from_ == nullptr ? due_ns_ : kNever;
  if (map_.version() == 0 || links_.size() < 2) return at;
  for (const auto& link : links_) {
    // Once a silence has been noticed, due_ns_ covers it.
    const Nanoseconds silent_at_ns = link->silent_from();
    if (silent_at_ns > turned_at_ns_) at = std::min(at, silent_at_ns);
  }
  return at;
}

}  // namespace driftlock::client
