// ShardObserver: what a node's lcore notes of its clients and locks. Its own file, so that the
// benchmarks measure the same code.
#pragma once

#include <optional>

#include "src/node/lcore/refused_open.hpp"
#include "src/node/log/trace_points.hpp"
#include "src/predict/profile.hpp"
#include "src/predict/speculator.hpp"

namespace driftlock {

// The fast path's observer. Profiling and contention prediction each cost one branch when off.
class ShardObserver {
 public:
  ShardObserver(ProfileTable* table, Speculator* speculator, RefusedOpens* refused = nullptr)
      : speculator_(speculator), refused_(refused) {
    if (table != nullptr) recorder_.emplace(*table);
  }
  void observe(const Activity& activity) {
    if (recorder_) recorder_->observe(activity);
  }
  void observe_path(const PathReport& report) {
    if (recorder_) recorder_->observe_path(report);
  }
  void observe_run(const RunReport& report) {
    if (recorder_) recorder_->observe_run(report);
  }
  void trace(const Session& session, std::span<const std::uint8_t> key, const wire::Reply& reply) {
    trace::answered(session, key, reply);
  }
  void trace_reject(wire::Reject reason, const Endpoint& peer) {
    trace::rejected(reason, peer.ipv4);
  }
  void refused_open(std::uint64_t client_id, const Endpoint& from, bool is_id_known) {
    if (refused_ != nullptr) static_cast<void>(refused_->push({client_id, from, is_id_known}));
  }

  void turn(Engine& engine, const ClockReading& now) {
    if (speculator_ != nullptr) speculator_->turn(engine, now);
  }
  [[nodiscard]] std::uint32_t forecast_us(const Engine& engine, std::uint32_t session,
                                          const wire::Request& request, std::uint64_t key_hash,
                                          const wire::Reply& reply, const ClockReading& now) {
    return speculator_ == nullptr
               ? 0
               : speculator_->forecast_us(engine, session, request, key_hash, reply, now);
  }

 private:
  std::optional<ProfileRecorder> recorder_;
  Speculator* const speculator_;
  RefusedOpens* refused_;
};

}  // namespace driftlock
