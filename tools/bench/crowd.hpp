// Crowd: a Population over a port. Its owner says who acts next and hears of every change. Owned by
// the thread that polls the port.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "tools/bench/bench_server.hpp"
#include "tools/bench/population.hpp"
#include "tools/bench/rig.hpp"

namespace driftlock::bench {

template <Port P>
class Crowd {
 public:
  using State = Population::State;

  Crowd(PortPair<P>& ports, std::size_t count)
      : port_(*ports.client),
        server_(ports.server_address),
        population_(count, kClientKey, kClientId),
        sent_ticks_(count) {
    while (const std::size_t left = port_.receive(burst_)) {  // drain an earlier load's answers
      for (std::size_t i = 0; i < left; ++i) port_.release(burst_[i]);
    }
    for (std::size_t client = 0; client < count; ++client) open(client);
  }

  void acquire(std::size_t client, std::uint64_t lock, wire::Mode mode = wire::Mode::kExclusive) {
    send(client, [&](std::uint8_t* payload) {
      return population_.write_acquire(client, lock, mode, payload);
    });
  }
  void release(std::size_t client) {
    send(client, [&](std::uint8_t* payload) { return population_.write_release(client, payload); });
  }
  [[nodiscard]] State state(std::size_t client) const { return population_.state(client); }
  [[nodiscard]] Population& population() { return population_; }

  // Takes what has arrived: changed(client, state) for each whose state has changed. What it sends
  // leaves together.
  template <typename Changed>
  void poll(Changed changed) {
    const std::size_t count = port_.receive(burst_);
    idling_.found(port_, count);
    for (std::size_t i = 0; i < count; ++i) {
      const std::size_t client = population_.take(burst_[i].payload, burst_[i].length);
      port_.release(burst_[i]);
      if (client != population_.size()) changed(client, population_.state(client));
    }
    flush();
    repeat_lost();
  }
  void flush() {
    if (outgoing_count_ > 0) port_.send({outgoing_.data(), outgoing_count_});
    outgoing_count_ = 0;
  }
  [[nodiscard]] std::uint64_t repeated() const { return repeated_; }

 private:
  static constexpr double kAnswerMs = 100.0;  // an unanswered request is repeated after this time
  static constexpr double kGrantMs = 1000.0;  // the same for a queued request

  void open(std::size_t client) {
    while (!population_.is_open(client)) {
      const std::uint64_t until = read_ticks() + ticks_of_ms(kAnswerMs);
      send(client, [&](std::uint8_t* payload) { return population_.write_open(client, payload); });
      flush();
      for (bool answered = false; !answered && read_ticks() < until;) {
        const std::size_t count = port_.receive(burst_);
        idling_.found(port_, count);
        for (std::size_t i = 0; i < count; ++i) {
          answered |= population_.take(burst_[i].payload, burst_[i].length) == client;
          port_.release(burst_[i]);
        }
      }
    }
  }

  template <typename Write>
  void send(std::size_t client, Write write) {
    Datagram& datagram = outgoing_[outgoing_count_];
    if (!port_.allocate(datagram)) give_up("no packet buffer");
    datagram.length = static_cast<std::uint16_t>(write(datagram.payload));
    datagram.peer = server_;
    sent_ticks_[client] = read_ticks();
    if (++outgoing_count_ == outgoing_.size()) flush();
  }

  void repeat_lost() {
    const std::uint64_t now = read_ticks();
    if (now - checked_ticks_ < ticks_of_ms(kAnswerMs)) return;
    checked_ticks_ = now;
    for (std::size_t client = 0; client < population_.size(); ++client) {
      const State state = population_.state(client);
      if (state == State::kIdle || state == State::kHolding) continue;
      const double patience_ms = state == State::kQueued ? kGrantMs : kAnswerMs;
      if (now - sent_ticks_[client] < ticks_of_ms(patience_ms)) continue;
      ++repeated_;
      send(client, [&](std::uint8_t* payload) { return population_.write_again(client, payload); });
    }
    flush();
  }

  P& port_;
  Endpoint server_;
  Population population_;
  std::vector<std::uint64_t> sent_ticks_;
  std::array<Datagram, kBurst> burst_;
  std::array<Datagram, kBurst> outgoing_;
  std::size_t outgoing_count_ = 0;
  Idling<P> idling_;
  std::uint64_t checked_ticks_ = 0;
  std::uint64_t repeated_ = 0;
};

// Room for a session and a claim for each of a crowd.
inline EngineOptions options_for_crowd(std::size_t count) {
  EngineOptions options;
  options.sessions = {static_cast<std::uint32_t>(count + 1), 1};
  options.locks.claims_max = static_cast<std::uint32_t>(2 * count + 1024);
  return options;
}

}  // namespace driftlock::bench
