// Backlog: a port wrapper that queues datagrams when more arrive than one burst serves. It has two
// queues: upkeep (renewals, releases) goes before new work. A short spike waits here, and its
// excess in the port's own queue. If the queues stay full, the backlog sheds load: it reads more
// than it serves, gives each client a share of the places, and drops the rest unanswered, which is
// much cheaper than serving them. Clients retry with backoff. So new requests cannot make a lease
// expire, and a served request waits for at most one full queue.
//
// Invariant: a datagram that the port handed out is handed on by receive(), or given back. A burst
// that is not full, the usual case, passes through untouched. Owned by the thread of the port;
// nothing is allocated after construction.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>
#include <vector>

#include "src/base/assert.hpp"
#include "src/base/counter.hpp"
#include "src/base/prefetch.hpp"
#include "src/datapath/port.hpp"
#include "src/lock/tables/session_table.hpp"
#include "src/wire/requests.hpp"

namespace driftlock {

// writer: the lcore; readers: metrics.
struct BacklogCounters {
  Counter shed_upkeep;    // dropped upkeep datagrams
  Counter shed_new_work;  // other dropped datagrams
};

// Whether a datagram renews, releases or changes what is held, or ends a wait.
[[nodiscard]] inline bool is_upkeep(const std::uint8_t* payload) {
  const auto& header = wire::view<wire::Header>(payload);
  // In an encrypted datagram only the first operation is readable.
  const std::size_t op_count = SessionTable::is_encrypted(header.session_id) ? 1 : header.op_count;
  for (std::size_t op = 0; op < op_count; ++op) {
    if (wire::is_upkeep(static_cast<wire::Op>(*wire::record(payload, op)))) return true;
  }
  return false;
}

// A FIFO queue of datagrams, with a count per client.
class BacklogLine {
 public:
  static constexpr std::size_t kClients = 1024;  // hash buckets; colliding clients share one

  explicit BacklogLine(std::size_t places) : places_(places) {}

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] std::size_t free() const { return places_.size() - size_; }

  // Whether the client has fewer waiting than there are places free: one flooding client gets half
  // the places, and several get equal shares (A. K. Choudhury and E. L. Hahne, "Dynamic Queue
  // Length Thresholds for Shared-Memory Packet Switches", IEEE/ACM Transactions on Networking 6(2),
  // 1998, with alpha = 1). client: below kClients.
  [[nodiscard]] bool has_share_for(std::size_t client) const { return waiting_[client] < free(); }

  // Requires a free place.
  void add(const Datagram& datagram, std::size_t client) {
    DRIFTLOCK_ASSERT(free() > 0);
    std::size_t place = first_ + size_;
    if (place >= places_.size()) place -= places_.size();
    places_[place] = {datagram, static_cast<std::uint32_t>(client)};
    ++size_;
    ++waiting_[client];
  }

  std::size_t take(std::span<Datagram> out) {
    const std::size_t count = std::min(out.size(), size_);
    for (std::size_t i = 0; i < count; ++i) {
      const Place& place = places_[first_];
      out[i] = place.datagram;
      --waiting_[place.client];
      if (++first_ == places_.size()) first_ = 0;
    }
    size_ -= count;
    return count;
  }

 private:
  struct Place {
    Datagram datagram;
    std::uint32_t client = 0;
  };
  std::vector<Place> places_;
  std::size_t first_ = 0;
  std::size_t size_ = 0;
  std::array<std::uint32_t, kClients> waiting_{};
};

struct BacklogOptions {
  // Capacity of each queue; at least two bursts. The port needs more buffers than both queues hold.
  std::size_t places = 1024;
  // How long a queue may stay full before shedding starts, measured by receive stamps.
  std::uint64_t patience_ticks = 0;
  // After this many consecutive full bursts, check whether more datagrams wait. With some drivers
  // that costs a system call.
  int full_bursts = 16;
};

template <Port P>
class Backlog {
 public:
  Backlog(P& port, const BacklogOptions& options)
      : port_(port), options_(options), upkeep_(options.places), new_work_(options.places) {
    DRIFTLOCK_ASSERT(options.places >= 2 * kBurst);
  }
  ~Backlog() {
    while (const std::size_t left = hand_on(incoming_)) {
      for (std::size_t i = 0; i < left; ++i) port_.release(incoming_[i]);
    }
  }
  Backlog(const Backlog&) = delete;
  Backlog& operator=(const Backlog&) = delete;

  // The Port concept.
  [[nodiscard]] std::size_t receive(std::span<Datagram> out) {
    if (waiting()) return receive_behind_others(out);
    const std::size_t count = port_.receive(out);
    if (count < out.size()) {
      full_bursts_ = 0;
    } else if (++full_bursts_ >= options_.full_bursts) {
      return queue_if_more_wait(out);
    }
    return count;
  }
  [[nodiscard]] bool allocate(Datagram& datagram) { return port_.allocate(datagram); }
  void send(std::span<Datagram> datagrams) { port_.send(datagrams); }
  void release(Datagram& datagram) { port_.release(datagram); }

  [[nodiscard]] bool waiting() const { return upkeep_.size() + new_work_.size() > 0; }
  [[nodiscard]] const BacklogCounters& counters() const { return counters_; }

 private:
  // Bursts read per burst served. The port drops any excess at no cost.
  static constexpr int kBurstsPerTurn = 4;

  // Called if `out` is full. This and the functions below are not inlined, to keep the usual path
  // small.
  [[gnu::noinline]] std::size_t queue_if_more_wait(std::span<Datagram> out) {
    full_bursts_ = 0;
    const std::size_t more = port_.receive(incoming_);
    if (more == 0) return out.size();
    full_ = shedding_ = false;
    take_in(out);
    take_in({incoming_.data(), more});
    return hand_on(out);
  }

  [[gnu::noinline]] std::size_t receive_behind_others(std::span<Datagram> out) {
    for (int bursts = 0; bursts < kBurstsPerTurn && (shedding_ || has_places()); ++bursts) {
      const std::size_t more = port_.receive(incoming_);
      take_in({incoming_.data(), more});
      if (more < incoming_.size()) break;
    }
    detect_standing_queue();
    return hand_on(out);
  }

  // Whether both queues have room for another burst.
  [[nodiscard]] bool has_places() const {
    return std::min(upkeep_.free(), new_work_.free()) >= kBurst;
  }

  void take_in(std::span<Datagram> datagrams) {
    // Prefetch the first operation, which lies past what the port has read.
    for (const Datagram& datagram : datagrams) prefetch(wire::record(datagram.payload, 0));
    for (Datagram& datagram : datagrams) {
      const bool sound =
          wire::check_request({datagram.payload, datagram.length}) == wire::Reject::kNone;
      const bool upkeep = sound && is_upkeep(datagram.payload);
      BacklogLine& line = upkeep ? upkeep_ : new_work_;
      // All datagrams that are not requests share one client's places.
      const std::size_t client = sound ? client_of(datagram) : 0;
      if (!shedding_ || line.has_share_for(client)) {
        line.add(datagram, client);
        continue;
      }
      (upkeep ? counters_.shed_upkeep : counters_.shed_new_work).add();
      port_.release(datagram);
    }
    if (!datagrams.empty()) newest_ticks_ = datagrams.back().stamp.ticks;
  }

  // Hashes the address too, so that a forged session id cannot use up that session's places.
  static std::size_t client_of(const Datagram& datagram) {
    constexpr std::uint64_t kOdd = 0x9E3779B97F4A7C15;  // 2^64 over the golden ratio
    const std::uint64_t session = wire::view<wire::Header>(datagram.payload).session_id;
    const Endpoint& from = datagram.peer;
    const std::uint64_t peer = wire::endpoint_word(from.ipv4, from.udp_port) ^
                               wire::load<std::uint64_t>(from.ipv6.data()) * kOdd ^
                               wire::load<std::uint64_t>(from.ipv6.data() + 8);
    return static_cast<std::size_t>(((session * kOdd) ^ peer) * kOdd >> 54);
  }

  // Distinguishes a standing queue from a passing spike (K. Nichols et al., "Controlled Delay
  // Active Queue Management", RFC 8289).
  void detect_standing_queue() {
    const std::size_t longest = std::max(upkeep_.size(), new_work_.size());
    if (longest < options_.places / (shedding_ ? 4 : 2)) {
      full_ = shedding_ = false;
      return;
    }
    if (!full_) full_since_ticks_ = newest_ticks_;
    full_ = true;
    shedding_ = newest_ticks_ - full_since_ticks_ >= options_.patience_ticks;
  }

  // A quarter of the burst is reserved for new work, so that real or forged renewals cannot starve
  // it.
  std::size_t hand_on(std::span<Datagram> out) {
    const std::size_t kept = std::min(new_work_.size(), out.size() / 4);
    const std::size_t count = upkeep_.take(out.first(out.size() - kept));
    return count + new_work_.take(out.subspan(count));
  }

  P& port_;
  const BacklogOptions options_;
  BacklogLine upkeep_;
  BacklogLine new_work_;
  int full_bursts_ = 0;  // consecutive, while the queues are empty
  bool full_ = false;
  bool shedding_ = false;
  std::uint64_t full_since_ticks_ = 0;  // while full_
  std::uint64_t newest_ticks_ = 0;      // the latest receive stamp
  std::array<Datagram, kBurst> incoming_{};
  BacklogCounters counters_;
};

}  // namespace driftlock
