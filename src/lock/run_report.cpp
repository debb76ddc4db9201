#include "src/lock/run_report.hpp"

#include "src/base/text_hash.hpp"
#include "src/lock/engine.hpp"
#include "src/wire/client_description.hpp"

namespace driftlock {
namespace {

// Among the session's newest 64. kNil if it has none.
std::uint32_t oldest_claim(const LockTable& locks, const Session& session, Nanoseconds now_ns) {
  constexpr std::uint32_t kAheadUs = 10'000'000;  // the clock's middle may go back a little
  const auto age_of = [&](std::uint32_t claim) {
    return wrapped_us(now_ns) + kAheadUs - locks.claim(claim).since_us;
  };
  std::uint32_t oldest = kNil;
  std::uint32_t budget = 64;
  for (std::uint32_t i = locks.last_of_session(session.claims); i != kNil && budget-- > 0;
       i = locks.next_of_session(i)) {
    if (locks.claim(i).granted_early()) continue;
    if (oldest == kNil || age_of(i) > age_of(oldest)) oldest = i;
  }
  return oldest;
}

}  // namespace

RunReport run_report(const Engine& engine, std::uint32_t session, const Usage& usage,
                     const ClockReading& now) {
  const Session& client = engine.sessions().at(session);
  const std::string_view description = engine.descriptions().of_session(session, client.id);
  RunReport report;
  report.session_id = client.id;
  report.signs.client_life = engine.sessions().origin(client).client_life;
  report.signs.program =
      TextHash().add(ClientDescription::value_in(description, "program")).value();
  report.signs.usage = usage;
  const LockTable& locks = engine.locks();
  if (const std::uint32_t claim = oldest_claim(locks, client, now.tai.middle()); claim != kNil) {
    std::array<std::uint8_t, wire::kKeyBytesMax> key{};
    const std::uint32_t lock = locks.lock_of(claim);
    const std::size_t length = locks.copy_key(lock, key);
    report.signs.lock = print_of({locks.namespace_of(lock), {key.data(), length}});
    report.signs.holds = locks.claim(claim).holds() ? 1 : 0;
  }
  return report;
}

}  // namespace driftlock
