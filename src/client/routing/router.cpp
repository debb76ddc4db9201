#include "src/client/routing/router.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace driftlock::client {
namespace {

constexpr Nanoseconds kNextServerNs = 300 * kMillisecond;
// Beyond some round trips, and after the transport has tried a new socket.
constexpr Nanoseconds kSearchAfterNs = 400 * kMillisecond;
// A short program keeps its first sessions. Those of others spread over the cluster.
constexpr Nanoseconds kUnusedNs = 2 * kSecond;

}  // namespace

Router::Router(const SessionOptions& options, const SecretKey& seed, std::vector<Endpoint> servers,
               BlockCache& memory)
    : options_(options), seeds_(seed), servers_(std::move(servers)), memory_(memory) {
  DRIFTLOCK_ASSERT(!servers_.empty());
}

void Router::close(const LocalTime& now) {
  closing_ = true;
  next_server_at_ns_ = idle_check_ns_ = kNever;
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
  Link& link = link_to(owner, now);
  link.touch().resume(saved, now);
  link.needed_until_ns = kNever;  // it may hold locks that this process does not know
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
  link->needed_until_ns = now.local_ns + std::min(kUnusedNs, options_.idle_ns);
  if (!links_.empty()) link->touch().assume_round_trip(primary().round_trip_ns());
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
  if (options_.first_slot && map_.version() == 0) link.touch().ask_for_map();
  return link;
}

bool Router::take_first_map(const Link& from, FirstMap first, const LocalTime& now) {
  if (closing_ || !options_.first_slot || map_.version() != 0) return false;
  if (!map_.take(first.version, std::move(first.bytes))) return false;
  forget_unopened_except(&from);
  std::vector<Endpoint> nodes{from.endpoint};
  const Endpoint& owner = map_.owners()[*options_.first_slot % kSlotCount];
  if (owner.udp_port != 0 && owner != from.endpoint) nodes.push_back(owner);
  for (const Endpoint& node : with_spares(std::move(nodes))) {
    const auto slot = std::ranges::find(map_.owners(), node) - map_.owners().begin();
    if (slot == kSlotCount) continue;
    first.pass.slot = static_cast<std::uint16_t>(slot);
    first.pass.epoch = map_.epoch(first.pass.slot);
    if (Link& link = link_to(node, now); link.core().is_closed())
      link.touch().open(first.pass, now);
  }
  return true;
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

// With a session at a second host, a client hears at once that the first has failed. If there is
// none, another lcore must do. Each client begins its search at a slot of its own.
std::vector<Endpoint> Router::with_spares(std::vector<Endpoint> nodes) const {
  const auto is_apart = [&nodes](const Endpoint& other) {
    return nodes.empty() || other.ipv4 != nodes.front().ipv4 || other.ipv6 != nodes.front().ipv6;
  };
  for (const bool needs_host : {true, false}) {
    for (std::size_t i = 0; i < kSlotCount; ++i) {
      if (needs_host ? nodes.size() > 1 && std::ranges::any_of(nodes, is_apart) : nodes.size() > 1)
        break;
      const Endpoint& owner = map_.owners()[(options_.life + i) % kSlotCount];
      if (owner.udp_port != 0 && (needs_host ? is_apart(owner) : owner != nodes.front()))
        nodes.push_back(owner);
    }
  }
  return nodes;
}

void Router::keep_a_spare(const LocalTime& now) {
  std::vector<Endpoint> nodes;
  for (const auto& link : links_) nodes.push_back(link->endpoint);
  const std::vector<Endpoint> all = with_spares(nodes);
  for (std::size_t i = nodes.size(); i < all.size(); ++i) reach(all[i], now);
  if (map_.version() != 0 && options_.reopen && !closing_)
    idle_check_ns_ = std::min(idle_check_ns_, now.local_ns);
}

std::unique_ptr<Link> Router::take_idle(bool locks_move, const LocalTime& now) {
  idle_check_ns_ = map_.version() == 0 ? kNever : now.local_ns + kUnusedNs / 2;
  if (locks_move) return nullptr;
  const auto is_busy = [this](const Link& link) {
    return !link.ours.empty() || !link.core().is_unused() || fetch_.asks(link);
  };
  std::vector<Endpoint> nodes;
  for (const auto& link : links_) {
    if (is_busy(*link) || now.local_ns < link->needed_until_ns) nodes.push_back(link->endpoint);
  }
  if (nodes.size() == links_.size() || map_.version() == 0) return nullptr;
  nodes = with_spares(std::move(nodes));
  bool all_answer = !nodes.empty();
  for (const Endpoint& node : nodes) {
    const Link& link = reach(node, now);
    all_answer = all_answer && link.core().is_trusted() && !link.is_mute(now);
  }
  const auto idle = std::ranges::find_if(links_, [&nodes](const auto& link) {
    return std::ranges::count(nodes, link->endpoint) == 0;
  });
  if (!all_answer || idle == links_.end()) return nullptr;
  idle_check_ns_ = now.local_ns;
  std::unique_ptr<Link> link = std::move(*idle);
  links_.erase(idle);
  return link;
}

// The first address that opens a session wins. Another may lead to the same node, where a second
// session would know nothing of what the first holds.
void Router::forget_unopened() {
  if (map_.version() == 0 && links_.size() > 1 && is_open()) forget_unopened_except(nullptr);
}

void Router::forget_unopened_except(const Link* kept) {
  std::erase_if(links_, [&](const auto& link) {
    if (link.get() == kept) return false;
    if (link->core().session_id() != 0 || !link->ours.empty() || fetch_.asks(*link)) return false;
    retire(*link);
    return true;
  });
}

SessionCounters Router::counters() const {
  SessionCounters sum = of_retired_;
  for (const auto& link : links_) sum += link->core().counters();
  return sum;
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
    if (next != servers.end()) ++next;
    if (next == servers.end()) next = servers.begin();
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
