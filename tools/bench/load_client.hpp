// LoadClient: keeps a LockLoad going over a port: opens its sessions, answers every answer with the
// next request in the same buffer, sends again what was lost. Owned by the thread that polls the
// port.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "tools/bench/lock_load.hpp"
#include "tools/bench/rig.hpp"

namespace driftlock::bench {

template <Port P>
class LoadClient {
 public:
  LoadClient(P& port, const Endpoint& server, const LoadOptions& load)
      : port_(port), server_(server), load_(load), sent_ticks_(load.lanes) {}

  void open_sessions() {
    while (const std::size_t left = port_.receive(burst_)) {  // drain an earlier run's answers
      for (std::size_t i = 0; i < left; ++i) port_.release(burst_[i]);
    }
    for (std::size_t session = 0; session < load_.sessions(); ++session) {
      for (int tries = 0; !load_.is_open(session); ++tries) {
        if (tries == 50) give_up("the server does not answer");
        open(session);
      }
    }
    for (std::size_t lane = 0; lane < load_.lanes(); ++lane) send_new(lane);
  }

  // Until `end`, by the tick counter; returns how many answers came.
  std::uint64_t run_until(std::uint64_t end) {
    std::uint64_t answers = 0;
    std::uint64_t now = read_ticks();
    while (static_cast<std::int64_t>(end - now) > 0) {
      const std::size_t count = port_.receive(burst_);
      idling_.found(port_, count);
      now = read_ticks();
      if (count > 0) answers += answer(count, now);
      if (now - checked_ticks_ > ticks_of_ms(kLostMs)) {
        send_lost_again(now);
      }
    }
    return answers;
  }

  // Drops the answers that are under way, so that the port can carry another load.
  void drain() {
    for (const std::uint64_t end = read_ticks() + ticks_of_ms(kLostMs); read_ticks() < end;) {
      if (port_.receive({burst_.data(), 1}) != 0) port_.release(burst_[0]);
    }
  }

  void close_sessions() {
    for (std::size_t session = 0; session < load_.sessions(); ++session) {
      Datagram datagram;
      if (!port_.allocate(datagram)) give_up("no packet buffer");
      datagram.length = static_cast<std::uint16_t>(load_.write_close(session, datagram.payload));
      datagram.peer = server_;
      port_.send({&datagram, 1});
    }
  }

  // From now on, how long each datagram of acquires took is kept.
  void keep_latencies(std::vector<std::uint64_t>& ticks) { acquire_ticks_ = &ticks; }

  [[nodiscard]] std::uint64_t lost() const { return lost_; }
  [[nodiscard]] bool filled() const { return load_.filled(); }

 private:
  // A request is resent after this time without an answer. A core can stall for 20 ms.
  static constexpr double kLostMs = 50.0;

  // Sends one request to open, and waits for its answer. Late answers to an earlier load are
  // skipped.
  void open(std::size_t session) {
    Datagram datagram;
    if (!port_.allocate(datagram)) give_up("no packet buffer");
    datagram.length = static_cast<std::uint16_t>(load_.write_open(session, datagram.payload));
    datagram.peer = server_;
    port_.send({&datagram, 1});
    const std::uint64_t sent = read_ticks();
    while (read_ticks() - sent < ticks_of_ms(100)) {
      const std::size_t count = port_.receive({burst_.data(), 1});
      idling_.found(port_, count);
      if (count == 0) continue;
      const bool answered = load_.take_open_reply(session, burst_[0].payload, burst_[0].length);
      port_.release(burst_[0]);
      if (answered) return;
    }
  }

  // Each answer makes way for its lane's next request, in the same buffer.
  std::uint64_t answer(std::size_t count, std::uint64_t now) {
    std::size_t outgoing = 0;
    for (std::size_t i = 0; i < count; ++i) {
      Datagram& datagram = burst_[i];
      const bool releases = load_.releases(datagram.payload);
      const std::size_t lane = load_.take(datagram.payload, datagram.length);
      if (lane == load_.lanes()) {
        port_.release(datagram);  // the request was resent meanwhile
        continue;
      }
      if (acquire_ticks_ != nullptr && !releases)
        acquire_ticks_->push_back(now - sent_ticks_[lane]);
      write(lane, datagram, now);
      burst_[outgoing++] = datagram;
    }
    port_.send({burst_.data(), outgoing});
    return outgoing;
  }

  void write(std::size_t lane, Datagram& datagram, std::uint64_t now) {
    datagram.length = static_cast<std::uint16_t>(load_.write_request(lane, datagram.payload));
    datagram.peer = server_;
    sent_ticks_[lane] = now;
  }

  void send_new(std::size_t lane) {
    Datagram datagram;
    if (!port_.allocate(datagram)) give_up("no packet buffer");
    write(lane, datagram, read_ticks());
    port_.send({&datagram, 1});
  }

  void send_lost_again(std::uint64_t now) {
    checked_ticks_ = now;
    for (std::size_t lane = 0; lane < load_.lanes(); ++lane) {
      if (now - sent_ticks_[lane] < ticks_of_ms(kLostMs)) continue;
      ++lost_;
      send_new(lane);
    }
  }

  P& port_;
  Endpoint server_;
  LockLoad load_;
  std::vector<std::uint64_t> sent_ticks_;
  std::array<Datagram, kBurst> burst_;
  Idling<P> idling_;
  std::uint64_t checked_ticks_ = 0;
  std::uint64_t lost_ = 0;
  std::vector<std::uint64_t>* acquire_ticks_ = nullptr;
};

}  // namespace driftlock::bench
