// Node: derives the engines' options from the configuration and the recorded state.
#include <algorithm>

#include "hw/os/fresh_random.hpp"
#include "src/node/node.hpp"
#include "src/node/state/former_peers.hpp"
#include "src/node/threads/clock_sources.hpp"

namespace driftlock {

EngineOptions Node::engine_options() const {
  constexpr std::uint32_t kDescribedMax = 16'384;  // sessions; some 4 MiB
  constexpr std::uint32_t kEventsMax = 4096;       // of a turn: 32 datagrams of 14 operations
  const auto u32 = [](std::int64_t number) { return static_cast<std::uint32_t>(number); };
  const Options::Limits& limits = options_.limits;
  EngineOptions engine;
  engine.sessions.sessions_max = u32(limits.sessions_max);
  engine.sessions.slots_per_session = u32(limits.slots_per_session);
  engine.sessions.wide_sessions_max = u32(limits.wide_sessions_max);
  engine.locks.locks_max = u32(limits.locks_max);
  engine.locks.claims_max = u32(limits.claims_max);
  engine.locks.long_keys_max = u32(limits.long_keys_max);
  engine.item_lists_max = 256;
  engine.groups_max = u32(limits.groups_max);
  // A lower limit does not end the locks that were kept under a higher one.
  engine.kept_max =
      std::max(u32(limits.kept_max), static_cast<std::uint32_t>(kept_before_.records.size()));
  engine.advances_max = std::min(engine.locks.locks_max, 1U << 14U);
  engine.changes_max = 1U << 13U;
  engine.described_max = kDescribedMax;
  engine.sessions_per_client_max = u32(limits.sessions_per_client_max);
  engine.namespaces = settings_.tenants()->namespace_options(options_);
  if (options_.predict.mode != "off" && options_.predict.contention)
    engine.lock_events_max = kEventsMax;
  engine.long_wait_ns = options_.predict.long_wait_ms * kMillisecond;
  engine.time_source = time_source_of(options_.clock);
  engine.return_ns = options_.lease.return_ms * kMillisecond;
  engine.term_min_ns = options_.lease.term_min_ms * kMillisecond;
  engine.term_default_ns = options_.lease.term_default_ms * kMillisecond;
  engine.term_max_ns = options_.lease.term_max_ms * kMillisecond;
  engine.service_tag = service_tag(options_);
  engine.has_peers = has_peers_;
  const std::uint64_t start = fresh_random();
  engine.service = has_peers_ ? 0 : start | 1U;
  engine.sessions.first_generation = static_cast<std::uint32_t>(start >> 32U);
  engine.has_standby = engine.has_peers && options_.cluster.standby;
  engine.clustered = engine.has_peers || lcores_.size() > 1;
  engine.ready_after_tai_ns = life_->start().leases.horizon.of_all();
  engine.takes_segments = options_.port.kind == "socket";
  engine.past_unconfirmed = !has_peers_ && life_->start().trust == cluster::Trust::kUnconfirmed;
  engine.skipped_epochs = {life_->epoch() - life_->start().epochs_skipped, life_->epoch()};
  choose_ticket_keys(*life_, cluster_keyring_.for_tickets(), engine);
  return engine;
}

}  // namespace driftlock
