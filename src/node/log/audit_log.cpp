#include "src/node/log/audit_log.hpp"

#include <chrono>

#include "src/node/log/trace_points.hpp"
#include "src/wire/client_description.hpp"

namespace driftlock {
namespace {

constexpr double kAuditPerSecond = 10.0;
constexpr double kAuditAtOnce = 50.0;
constexpr double kGrantsPerSecond = 1000.0;
constexpr double kGrantsAtOnce = 10'000.0;
constexpr Nanoseconds kToldEvery = 10 * kSecond;

Nanoseconds steady_now_ns() {
  return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::nanoseconds(1);
}

const char* name_of(AuditEvent::Kind kind) {
  switch (kind) {
    case AuditEvent::Kind::kTakenOver:
      return "taken_over";
    case AuditEvent::Kind::kRevoked:
      return "revoked";
    case AuditEvent::Kind::kExpired:
      return "lease_expired";
    case AuditEvent::Kind::kDied:
      return "holder_died";
    case AuditEvent::Kind::kForced:
      return "force_released";
    case AuditEvent::Kind::kWithdrawn:
      return "key_withdrawn";
  }
  return "unknown";
}

}  // namespace

AuditLog::AuditLog(Write write, std::size_t lcores) : write_(std::move(write)) {
  for (std::size_t i = 0; i < lcores; ++i) sources_.push_back(std::make_unique<Source>());
}

void AuditLog::stop() {
  turn(steady_now_ns());
  const std::lock_guard lock(mutex_);
  write_left_out(steady_now_ns(), true);
}

void AuditLog::Kind::leave_out(std::uint64_t count, Nanoseconds now_ns) {
  if (left_out == 0) since_ns = now_ns;
  left_out += count;
}

void AuditLog::note(std::string_view event, std::initializer_list<LogField> fields) {
  note(event, fields, steady_now_ns());
}

void AuditLog::note(std::string_view event, std::initializer_list<LogField> fields,
                    Nanoseconds now_ns) {
  write(event, fields, now_ns);
}

void AuditLog::write(std::string_view event, std::vector<LogField> fields, Nanoseconds now_ns) {
  std::unique_lock lock(mutex_);
  Kind& kind = kinds_.try_emplace(std::string(event)).first->second;
  const bool grant = event == kGranted || event == kHoldEnded;
  if (!kind.budget.take(now_ns, grant ? kGrantsPerSecond : kAuditPerSecond,
                        grant ? kGrantsAtOnce : kAuditAtOnce)) {
    kind.leave_out(1, now_ns);
    return;
  }
  lock.unlock();
  fields.insert(fields.begin(), {"event", std::string(event)});
  write_(fields);
}

void AuditLog::note(const AuditEvent& event, Nanoseconds now_ns) {
  const std::string key(event.key.begin(), event.key.begin() + event.key_length);
  const bool by_client = event.kind == AuditEvent::Kind::kTakenOver;
  std::vector<LogField> fields{
      {"client", std::to_string(event.client_id)},
      {"session", std::to_string(event.session_id)},
      {"namespace", std::to_string(event.namespace_id)},
      {"key", key},
      {"token", std::to_string(event.token)},
      {"locks", std::to_string(event.locks)},
      {"by", by_client ? "client " + std::to_string(event.by_client_id) : "node"}};
  const ClientDescription who = ClientDescription::of({event.who.data(), event.who_length});
  if (!who.empty()) fields.push_back({"who", who.for_people()});
  if (event.address.udp_port != 0) {
    fields.push_back({"address", address_text(event.address)});
  }
  write(name_of(event.kind), std::move(fields), now_ns);
}

void AuditLog::turn(Nanoseconds now_ns) {
  AuditEvent event;
  for (const auto& source : sources_) {
    while (source->ring.events.pop(event)) {
      if (event.kind == AuditEvent::Kind::kExpired) trace::expired(event);
      note(event, now_ns);
    }
  }
  const std::lock_guard lock(mutex_);
  for (const auto& source : sources_) {
    const std::uint64_t lost = source->ring.lost.read();
    if (lost != source->lost) kinds_["any"].leave_out(lost - source->lost, now_ns);
    source->lost = lost;
  }
  write_left_out(now_ns, false);
}

void AuditLog::write_left_out(Nanoseconds now_ns, bool all) {
  for (auto& [event, kind] : kinds_) {
    if (kind.left_out == 0 || (!all && now_ns - kind.since_ns < kToldEvery)) continue;
    write_({{"event", "left_out"}, {"of", event}, {"count", std::to_string(kind.left_out)}});
    kind.left_out = 0;
  }
}

}  // namespace driftlock
