// Speculator: between the engine and the contention model: tells the model what happens to locks,
// has the engine grant early what the model advises, and forecasts waits. Part of the fast path's
// observer: owned by its lcore; allocates nothing after construction; its figures may be read by
// any thread.
#pragma once

#include <array>
#include <atomic>
#include <memory_resource>

#include "src/base/counter.hpp"
#include "src/lock/engine.hpp"
#include "src/predict/contention.hpp"

namespace driftlock {

class Speculator {
 public:
  // writer: the lcore; readers: metrics and status.
  struct Figures {
    Counter judged;             // requests for free locks for which some rule predicted a client
    Counter right;              // of these, by the best rule
    Counter advised;            // early grants that the model advised
    Counter made;               // of these, made; only if the mode acts on advice
    Counter held_back_hit;      // not advised: the chance of a hit is too low
    Counter held_back_gain;     // not advised: the cost is above the saving
    Counter held_back_tail;     // not advised: a recall would hurt tail latency
    Counter prepared;           // reservations of queue places for locks about to be contended
    Counter forecasts;          // waits that were forecast, and are over
    Counter forecast_sum_us;    // of the forecasts
    Counter forecast_error_us;  // sum of the forecasts' errors
    Counter waited_sum_us;      // sum of the waits themselves
    Counter round_trip_us;      // of a recall, mean
  };

  Speculator(const ContentionOptions& options, bool acts, std::pmr::memory_resource* memory)
      : model_(options, memory), acts_(acts) {}

  // Call after each turn of the engine.
  void turn(Engine& engine, const ClockReading& now);
  // The forecast wait in us for the reply to a queued request or a query; 0: unknown.
  [[nodiscard]] std::uint32_t forecast_us(const Engine& engine, std::uint32_t session,
                                          const wire::Request& request, std::uint64_t key_hash,
                                          const wire::Reply& reply, const ClockReading& now);

  // False: the model learns and advises, and nothing is granted early. Any thread.
  void set_acting(bool acts) { acts_.store(acts, std::memory_order_relaxed); }
  [[nodiscard]] bool acting() const { return acts_.load(std::memory_order_relaxed); }
  [[nodiscard]] const Figures& figures() const { return figures_; }
  [[nodiscard]] const ContentionModel& model() const { return model_; }

 private:
  struct Forecast {
    std::uint64_t key_hash = 0;
    std::uint32_t session = 0;
    bool is_next = false;  // and waits for one whole hold to end
    Nanoseconds elapsed_ns = 0;
    Nanoseconds forecast_ns = 0;
  };
  static constexpr std::size_t kForecasts = 4096;  // remembered until their wait is over
  // The client needs time to send its keep request, even if its scheduler delays it.
  static constexpr Nanoseconds kTermLeast = 200 * kMillisecond;
  // A lock held for this share of the time is about to be contended.
  static constexpr double kBusy = 0.5;
  static constexpr double kPlacesPerBusy = 4.0;  // queue places reserved from that share on
  static constexpr double kPlacesMax = 64.0;
  static constexpr Nanoseconds kPlacesTerm = 10 * kSecond;
  static constexpr Nanoseconds kRoundTripMax = 50 * kMillisecond;

  void learn(Engine& engine, const LockEvent& event, const ClockReading& now);
  void prepare(Engine& engine, std::uint64_t key_hash, const ClockReading& now);
  void granted(const LockEvent& event);
  void freed(Engine& engine, const LockEvent& event, const ClockReading& now);
  [[nodiscard]] Forecast& place_of(std::uint64_t key_hash, std::uint32_t session) {
    return forecasts_[(key_hash ^ session * 0x9E3779B97F4A7C15U) >> 20 & (kForecasts - 1)];
  }

  ContentionModel model_;
  std::array<Forecast, kForecasts> forecasts_{};
  Figures figures_;
  std::atomic<bool> acts_;
};

}  // namespace driftlock
