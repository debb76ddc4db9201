// The C interface: who holds which lock.
#include "hw/client/election.hpp"
#include "src/api/c_handles.hpp"

namespace driftlock::c_api {
namespace {

// A driftlock_holder, and the texts that it points to.
class ShownHolder {
 public:
  explicit ShownHolder(const Result<LockClaims>& claims) {
    if (claims.ok()) show(claims.value());
    holder_.who = who_.c_str();
    holder_.address = address_.c_str();
    holder_.value = value_.c_str();
    holder_.value_length = value_.size();
  }
  ShownHolder(const ShownHolder&) = delete;
  ShownHolder& operator=(const ShownHolder&) = delete;
  [[nodiscard]] const driftlock_holder* get() const { return &holder_; }

 private:
  void show(const LockClaims& claims) {
    holder_.known = 1;
    holder_.holders = claims.holders;
    holder_.waiters = claims.waiters;
    holder_.token = claims.token;
    holder_.follows_gap = claims.follows_gap ? 1 : 0;
    holder_.kept_until_ns = claims.kept_until_ns;
    value_ = claims.value;
    for (const Claimant& each : claims.claimants) {
      if (each.kind == wire::ClaimantKind::kWaits || each.token != claims.token) continue;
      holder_.client_id = each.client_id;
      who_ = each.description.for_people();
      address_ = address_text(each.address);
    }
  }

  driftlock_holder holder_{};
  std::string who_;
  std::string address_;
  std::string value_;
};

}  // namespace

extern "C" {

int driftlock_held(driftlock_client* owner,
                   void (*visit)(void* user, const driftlock_held_lock* lock), void* user) {
  if (!may_block(*owner)) return DRIFTLOCK_INVALID;
  const Result<std::vector<OwnLock>> locks = owner->client->held();
  if (!locks.ok()) return fail(DRIFTLOCK_NO_ANSWER, locks.error().message);
  for (const OwnLock& each : locks.value()) {
    const driftlock_held_lock lock{each.key.c_str(), each.key.size(),  each.namespace_id,
                                   each.permits,     each.permits_max, static_cast<int>(each.mode),
                                   each.token,       each.session_id,  each.lease_end_ns};
    visit(user, &lock);
  }
  return DRIFTLOCK_OK;
}

int driftlock_list(driftlock_client* owner, const char* prefix, size_t prefix_length,
                   void (*visit)(void* user, const driftlock_listed_lock* lock), void* user) {
  if (visit == nullptr || (prefix == nullptr && prefix_length != 0))
    return fail(DRIFTLOCK_INVALID, "prefix or visit is null");
  if (!is_connected(owner) || !may_block(*owner)) return DRIFTLOCK_INVALID;
  const Result<std::vector<LockInUse>> locks = owner->client->list({prefix, prefix_length});
  if (!locks.ok()) return fail(DRIFTLOCK_NO_ANSWER, locks.error().message);
  for (const LockInUse& each : locks.value()) {
    const driftlock_listed_lock lock{each.name.c_str(),
                                     each.name.size(),
                                     static_cast<int>(each.mode),
                                     each.is_kept ? 1 : 0,
                                     each.holders,
                                     each.waiters,
                                     each.token};
    visit(user, &lock);
  }
  return DRIFTLOCK_OK;
}

int driftlock_watch(driftlock_client* owner, const char* key, size_t key_length,
                    int (*told)(void* user, const driftlock_holder* holder), void* user) {
  if (!has_name(key, key_length) || !may_block(*owner)) return DRIFTLOCK_INVALID;
  const auto tell = [&](const Result<LockClaims>& claims) {
    return told(user, ShownHolder(claims).get()) != 0;
  };
  watch(*owner->client, {key, key_length}, tell, stop_of_thread());
  return DRIFTLOCK_OK;
}

int driftlock_query(driftlock_client* owner, const char* key, size_t key_length,
                    void (*told)(void* user, const driftlock_holder* holder), void* user) {
  if (told == nullptr) return fail(DRIFTLOCK_INVALID, "told is null");
  if (!is_connected(owner) || !has_name(key, key_length) || !may_block(*owner))
    return DRIFTLOCK_INVALID;
  client::Operation operation;
  operation.op = wire::Op::kQuery;
  operation.name_lock(owner->client->namespace_id(), {key, key_length});
  operation.asks_who = true;
  operation.patience_ns = owner->timeout_ns;
  const Result<client::Completion> answer = owner->client->call(operation);
  if (!answer.ok()) return fail(DRIFTLOCK_NO_ANSWER, answer.error().message);
  if (answer->reply.status != wire::Status::kOk) return outcome_in(answer->reply);
  const Result<LockClaims> claims =
      owner->client->claims_with_value({key, key_length}, answer.value());
  if (!claims.ok()) return fail(DRIFTLOCK_NO_ANSWER, claims.error().message);
  told(user, ShownHolder(claims).get());
  return DRIFTLOCK_OK;
}

int driftlock_expected_wait(driftlock_client* owner, const char* key, size_t key_length,
                            int64_t* wait_ns) {
  if (wait_ns == nullptr) return fail(DRIFTLOCK_INVALID, "wait_ns is null");
  *wait_ns = 0;
  if (!is_connected(owner) || !has_name(key, key_length) || !may_block(*owner))
    return DRIFTLOCK_INVALID;
  const Result<wire::Reply> reply = owner->client->query({key, key_length});
  if (!reply.ok()) return fail(DRIFTLOCK_NO_ANSWER, reply.error().message);
  *wait_ns = reply->wait_forecast_us * kMicrosecond;
  return outcome_in(reply.value());
}

}  // extern "C"

}  // namespace driftlock::c_api
