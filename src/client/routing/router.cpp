#include "src/client/routing/router.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace driftlock::client {
namespace {

constexpr Nanoseconds kNextServerNs = 300 * kMillisecond;
// Beyond some round trips, and after the transport has tried a new socket.
constexpr Nanoseconds kSearchAfterNs = 400 * kMillisecond;
constexpr std::size_t kSpareSessions = 2;  // so that a node can be asked if an owner is dead

}  // namespace

Router::Router(const SessionOptions& options, const SecretKey& seed, std::vector<Endpoint> servers,
               BlockCache& memory)
    : options_(options), seeds_(seed), servers_(std::move(servers)), memory_(memory) {
  DRIFTLOCK_ASSERT(!servers_.empty());
}

void Router::close(const LocalTime& now) {
  closing_ = true;
  next_server_at_ns_ = kNever;
  fetch_.stop();
  for (const auto& link : links_) link->touch().close(now);
}

Link* Router::heard_from(const Endpoint& node) {
  const auto link = std::ranges::find(links_, node, &Link::endpoint);
  if (link == links_.end()) return nullptr;
  search_at_ns_ = kNever;
  if (map_.version() == 0) map_.addresses().prefer_family_of(node);
  return link->get();
}

void Router::open(const LocalTime& now) {
  closing_ = false;
  servers_tried_ = 0;
  next_server_at_ns_ = now.local_ns;
  open_servers(now);
}

void Router::resume(const SavedSession& saved, const LocalTime& now) {
  const Endpoint& owner = saved.owner.udp_port != 0 ? saved.owner : servers_.front();
  link_to(owner, now).touch().resume(saved, now);
  servers_tried_ = servers_.size();
}

SavedSession Router::save() const {
  const auto holds = std::find_if(links_.begin(), links_.end(),
                                  [](const auto& link) { return link->core().locks_held() != 0; });
  if (holds == links_.end()) return primary().save();
  SavedSession saved = (*holds)->core().save();
  saved.owner = (*holds)->endpoint;
  return saved;
}

// Tries the servers in turn until one answers.
void Router::open_servers(const LocalTime& now) {
  if (closing_ || now.local_ns < next_server_at_ns_ || servers_tried_ >= servers_.size()) return;
  if (is_open()) {
    next_server_at_ns_ = kNever;
    return;
  }
  reach(servers_[servers_tried_++], now);
  next_server_at_ns_ = servers_tried_ < servers_.size() ? now.local_ns + kNextServerNs : kNever;
}

Link& Router::link_to(const Endpoint& endpoint, const LocalTime& now) {
  for (const auto& link : links_) {
    if (link->endpoint == endpoint) return *link;
  }
  const auto seed = std::bit_cast<SecretKey>(std::array{seeds_.next_bytes(), seeds_.next_bytes()});
  auto link =
      std::make_unique<Link>(endpoint, std::make_unique<SessionCore>(options_, seed, &memory_));
  link->touch().know_map(map_.version(), now);
  link->was_owner =
      map_.version() != 0 && std::ranges::find(map_.owners(), endpoint) != map_.owners().end();
  links_.push_back(std::move(link));
  return *links_.back();
}

Link& Router::reach(const Endpoint& endpoint, const LocalTime& now) {
  Link& link = link_to(endpoint, now);
  // A session opened now would never be closed.
  if (closing_ || !link.core().is_closed()) return link;
  const auto slot = std::ranges::find(map_.owners(), endpoint) - map_.owners().begin();
  // The pass of the latest link is likely the youngest.
  for (auto other = links_.rbegin(); slot < kSlotCount && other != links_.rend(); ++other) {
    if (std::optional<Pass> pass = (*other)->core().pass(now)) {
      pass->slot = static_cast<std::uint16_t>(slot);
      pass->epoch = map_.epoch(pass->slot);
      link.touch().open(*pass, now);
      return link;
    }
  }
  link.touch().open(now);
  return link;
}

Link& Router::open_link() {
  for (const auto& link : links_) {
    if (link->core().is_open()) return *link;
  }
  return *links_.front();
}

const SessionCore& Router::primary() const {
  DRIFTLOCK_ASSERT(!links_.empty());
  for (const auto& link : links_) {
    if (link->core().is_open()) return link->core();
  }
  return links_.front()->core();
}

bool Router::is_open() const {
  return std::any_of(links_.begin(), links_.end(),
                     [](const auto& link) { return link->core().is_open(); });
}

bool Router::is_closed() const {
  return std::all_of(links_.begin(), links_.end(),
                     [](const auto& link) { return link->core().is_closed(); });
}

// The first requests go out before the map is known, perhaps through a Service or a NAT. If the map
// knows that node by another address, the session goes on there: a second session could not take
// its locks over, and the first address may lead to another node later.
void Router::use_own_address(Link& link, std::uint64_t word, const LocalTime& now) {
  if (!map_.addresses().knows(word) || (link.ours.empty() && link.core().locks_held() == 0)) return;
  const Endpoint own = map_.addresses().endpoint(word);
  if (std::ranges::count(map_.owners(), own) == 0 ||
      std::ranges::count(map_.owners(), link.endpoint) != 0 ||
      std::ranges::count(links_, own, &Link::endpoint) != 0) {
    return;
  }
  link.endpoint = own;
  link.touch().renew_now(now);  // pushes go to the source of the newest request
}

void Router::keep_a_spare(const LocalTime& now) {
  for (std::size_t i = 0; i < map_.owners().size() && links_.size() < kSpareSessions; ++i) {
    if (map_.owners()[i].udp_port != 0) reach(map_.owners()[i], now);
  }
  // Two ports of one host may be two lcores of one node.
  const auto is_apart = [host = links_.front()->endpoint](const Endpoint& other) {
    return other.udp_port != 0 && (other.ipv4 != host.ipv4 || other.ipv6 != host.ipv6);
  };
  if (std::ranges::any_of(links_, is_apart, &Link::endpoint)) return;
  const auto* const spare = std::ranges::find_if(map_.owners(), is_apart);
  if (spare != map_.owners().end()) reach(*spare, now);
}

// The first address that opens a session wins. Another may lead to the same node, where a second
// session would know nothing of what the first holds.
void Router::forget_unopened() {
  if (map_.version() != 0 || links_.size() < 2 || !is_open()) return;
  std::erase_if(links_, [this](const auto& link) {
    return link->core().session_id() == 0 && link->ours.empty() && !fetch_.asks(*link);
  });
}

// It names all owners: any of them may succeed one that has this client on its roster.
std::optional<Will> Router::will() const {
  std::optional<Will> will = primary().will();
  if (!will) return will;
  will->nodes = map_.endpoints();
  std::erase(will->nodes, Endpoint{});  // there if no slot has an owner
  for (const auto& link : links_) {
    if (link->core().is_open() && std::ranges::count(will->nodes, link->endpoint) == 0)
      will->nodes.push_back(link->endpoint);
  }
  return will;
}

std::uint64_t Router::will_version() const {
  std::uint64_t version = map_.version();
  for (const auto& link : links_)
    version = version * 31 + link->core().session_id() + link->endpoint.ipv4;
  return version;
}

void Router::note_sent(const Link& link, const LocalTime& now) {
  if (search_at_ns_ != kNever) return;
  search_at_ns_ = now.local_ns + kSearchAfterNs + 4 * link.core().round_trip_ns();
}

void Router::search(const std::vector<Endpoint>& servers, const LocalTime& now) {
  search_at_ns_ = kNever;
  if (servers.empty() || next_server_at_ns_ != kNever) return;
  // With one node the session itself goes on at the next address.
  if (map_.version() == 0 && links_.size() == 1) {
    Link& only = *links_.front();
    auto next = std::ranges::find(servers, only.endpoint);
    if (next == servers.end() || ++next == servers.end()) next = servers.begin();
    if (std::exchange(only.endpoint, *next) != *next) only.touch().hurry(now);
    return;
  }
  // In a cluster the map says where the owners are: it takes one node that answers.
  for (const Endpoint& server : servers) {
    if (closing_) return;
    reach(server, now);
  }
}

}  // namespace driftlock::client
