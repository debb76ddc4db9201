#include "src/client/blocking/answer_pages.hpp"

#include "src/wire/lock_key.hpp"

namespace driftlock {

void read_held(const std::vector<std::uint8_t>& page, std::vector<OwnLock>& locks) {
  constexpr std::size_t kSize = sizeof(wire::HeldRecord);
  for (std::size_t at = 0; at + kSize <= page.size(); at += kSize) {
    const auto record = wire::load<wire::HeldRecord>(page.data() + at);
    if (record.key_length == 0 || record.key_length > record.key.size()) return;
    OwnLock& lock = locks.emplace_back();
    lock.key.assign(record.key.begin(), record.key.begin() + record.key_length);
    lock.namespace_id = record.namespace_id;
    if (record.permits_max != kRwPermits) {
      lock.mode = wire::Mode::kSemaphore;
      lock.permits = record.permits;
      lock.permits_max = record.permits_max;
    } else if (record.permits != kRwPermits) {
      lock.mode = wire::Mode::kShared;
    }
    lock.token = record.token;
    lock.session_id = record.session_id;
    lock.lease_end_ns = record.lease_end_ns;
  }
}

void read_listed(const client::Completion& answer, std::vector<LockInUse>& locks) {
  const std::vector<std::uint8_t>& page = answer.page;
  std::uint64_t suspended = wire::as<wire::ListReply>(answer.reply).suspended;
  for (std::size_t at = 0; at + sizeof(wire::ListedLock) <= page.size(); suspended >>= 1) {
    const auto entry = wire::load<wire::ListedLock>(page.data() + at);
    at += sizeof(entry);
    if (entry.name_bytes == 0 || at + entry.name_bytes > page.size()) return;
    locks.push_back({{reinterpret_cast<const char*>(page.data()) + at, entry.name_bytes},
                     entry.mode,
                     entry.is_kept != 0,
                     entry.holders,
                     entry.waiters,
                     entry.newest_token,
                     (suspended & 1) != 0});
    at += entry.name_bytes;
  }
}

std::string value_in(const client::Completion& answer) {
  const std::size_t length = wire::as<wire::ValueReply>(answer.reply).text_bytes;
  return {reinterpret_cast<const char*>(answer.page.data()), std::min(length, answer.page.size())};
}

LockClaims claims_in(const client::Completion& query) {
  const auto& state = wire::as<wire::QueryReply>(query.reply);
  LockClaims found;
  found.mode = state.mode;
  found.holders = state.holders;
  found.waiters = state.waiters;
  found.expected_wait_ns = state.wait_forecast_us * kMicrosecond;
  found.token = state.newest_token;
  found.kept_until_ns = state.kept_until_ns;
  found.is_suspended = state.is_suspended != 0;
  const std::vector<std::uint8_t>& page = query.page;
  for (std::size_t at = 0; at + sizeof(wire::ClaimantRecord) <= page.size();) {
    const auto entry = wire::load<wire::ClaimantRecord>(page.data() + at);
    at += sizeof(entry);
    if (entry.kind == wire::ClaimantKind::kNone || at + entry.text_length > page.size()) break;
    Claimant& claimant = found.claimants.emplace_back();
    claimant.kind = entry.kind;
    claimant.permits = entry.permits;
    claimant.client_id = entry.client_id;
    claimant.session_id = entry.session_id;
    claimant.token = entry.token;
    claimant.lease_end_ns = entry.lease_end_ns;
    claimant.since_ns = Nanoseconds{entry.since_ms} * kMillisecond;
    claimant.address = {entry.ipv4, entry.udp_port, {}, entry.ipv6};
    claimant.description =
        ClientDescription::of({reinterpret_cast<const char*>(page.data()) + at, entry.text_length});
    at += entry.text_length;
  }
  return found;
}

}  // namespace driftlock
