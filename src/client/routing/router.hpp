// Router: the map of slots, and one link for each node that the client talks to. It decides which
// addresses are tried, at first and when no node answers any more, and which sessions are kept.
// Owned by the ClusterCore.
#pragma once

#include <optional>
#include <vector>

#include "src/client/routing/link.hpp"
#include "src/client/routing/map_fetch.hpp"

namespace driftlock::client {

class Router {
 public:
  Router(const SessionOptions& options, const SecretKey& seed, std::vector<Endpoint> servers,
         BlockCache& memory);

  void open(const LocalTime& now);
  void resume(const SavedSession& saved, const LocalTime& now);
  // Saves a session, preferring one that holds locks.
  [[nodiscard]] SavedSession save() const;
  void close(const LocalTime& now);
  [[nodiscard]] bool is_open() const;
  [[nodiscard]] bool is_closing() const { return closing_; }
  [[nodiscard]] bool is_closed() const;

  [[nodiscard]] const Links& links() const { return links_; }
  [[nodiscard]] OwnerMap& map() { return map_; }
  [[nodiscard]] const OwnerMap& map() const { return map_; }
  [[nodiscard]] MapFetch& fetch() { return fetch_; }
  [[nodiscard]] const MapFetch& fetch() const { return fetch_; }

  Link& link_to(const Endpoint& endpoint, const LocalTime& now);
  // Like link_to(), and opens the link's session if it is closed.
  Link& reach(const Endpoint& endpoint, const LocalTime& now);
  // Takes the map, and begins a session at the owner of SessionOptions::first_slot. False if the
  // client has a map already.
  [[nodiscard]] bool take_first_map(const Link& from, FirstMap first, const LocalTime& now);
  // The first link whose session is open, or the first link if none is.
  [[nodiscard]] Link& open_link();
  [[nodiscard]] const SessionCore& primary() const;
  // The link that a datagram from `node` belongs to; null if there is none.
  [[nodiscard]] Link* heard_from(const Endpoint& node);

  void open_servers(const LocalTime& now);
  [[nodiscard]] Nanoseconds next_server_at() const { return next_server_at_ns_; }
  void forget_unopened();
  void use_own_address(Link& link, std::uint64_t word, const LocalTime& now);
  void keep_a_spare(const LocalTime& now);
  [[nodiscard]] bool may_have_idle(const LocalTime& now) const {
    return now.local_ns >= idle_check_ns_;
  }
  // Removes a link that holds nothing, has not been used lately and is no spare; null if there is
  // none. The caller closes its session, and then calls retire().
  [[nodiscard]] std::unique_ptr<Link> take_idle(bool locks_move, const LocalTime& now);
  void retire(const Link& link) { of_retired_ += link.core().counters(); }
  // The sums over all links, including the retired ones.
  [[nodiscard]] SessionCounters counters() const;
  void note_sent(const Link& link, const LocalTime& now);
  [[nodiscard]] Nanoseconds search_at() const { return search_at_ns_; }
  void search(const std::vector<Endpoint>& servers, const LocalTime& now);

  [[nodiscard]] std::optional<Will> will() const;
  [[nodiscard]] std::uint64_t will_version() const;

 private:
  void forget_unopened_except(const Link* kept);
  [[nodiscard]] std::vector<Endpoint> with_spares(std::vector<Endpoint> nodes) const;

  const SessionOptions& options_;
  NonceSource seeds_;
  const std::vector<Endpoint> servers_;
  BlockCache& memory_;
  Links links_;
  OwnerMap map_;
  MapFetch fetch_{links_, map_};
  Nanoseconds search_at_ns_ = kNever;
  Nanoseconds idle_check_ns_ = kNever;
  std::size_t servers_tried_ = 0;
  Nanoseconds next_server_at_ns_ = kNever;
  bool closing_ = false;
  SessionCounters of_retired_;
};

}  // namespace driftlock::client
