// The C interface: kept locks and values.
#include <algorithm>

#include "src/api/c_handles.hpp"
#include "src/client/blocking/kept.hpp"

namespace driftlock::c_api {
namespace {

static_assert(DRIFTLOCK_VALUE_MAX == wire::kValueBytesMax);

int outcome_of_store(const Result<wire::Reply>& answer) {
  return answer.ok() ? outcome_in(answer.value())
                     : fail(DRIFTLOCK_NO_ANSWER, answer.error().message);
}

bool is_positive(std::int64_t for_ns) {
  if (for_ns <= 0) fail(DRIFTLOCK_INVALID, "a lock is kept for a time above 0");
  return for_ns > 0;
}

// Nothing if the call is invalid.
std::optional<KeptHandle> read_handle(const driftlock_client* owner, const char* text) {
  if (!is_connected(owner) || !may_block(*owner)) return std::nullopt;
  const Result<KeptHandle> handle = KeptHandle::parse(text != nullptr ? text : "");
  if (handle.ok()) return handle.value();
  fail(DRIFTLOCK_INVALID, handle.error().message);
  return std::nullopt;
}

}  // namespace

extern "C" {

int driftlock_keep(const driftlock_lock* lock, int64_t for_ns, char* handle) {
  if (handle != nullptr) *handle = 0;
  if (lock == nullptr) return DRIFTLOCK_NOT_HELD;
  if (!is_positive(for_ns) || !may_block(*lock->owner)) return DRIFTLOCK_INVALID;
  Client& client = *lock->owner->client;
  const Result<wire::Reply> answer = keep_lock(client, lock->get(), for_ns);
  const int outcome = outcome_of_store(answer);
  if (outcome != DRIFTLOCK_OK || handle == nullptr) return outcome;
  const std::string text = handle_of(client, lock->get(), answer.value()).text();
  DRIFTLOCK_ASSERT(text.size() < DRIFTLOCK_HANDLE_SIZE);
  std::copy_n(text.c_str(), text.size() + 1, handle);
  return outcome;
}

int driftlock_extend_kept(driftlock_client* owner, const char* handle, int64_t for_ns) {
  const std::optional<KeptHandle> kept = read_handle(owner, handle);
  if (!kept || !is_positive(for_ns)) return DRIFTLOCK_INVALID;
  return outcome_of_store(extend_kept(*owner->client, *kept, for_ns));
}

int driftlock_release_kept(driftlock_client* owner, const char* handle) {
  const std::optional<KeptHandle> kept = read_handle(owner, handle);
  return kept ? outcome_of_store(release_kept(*owner->client, *kept)) : DRIFTLOCK_INVALID;
}

int driftlock_set_value(const driftlock_lock* lock, const char* value, size_t value_length) {
  if (value == nullptr && value_length != 0) return fail(DRIFTLOCK_INVALID, "value is null");
  if (const Status fits = check_value({value, value_length}); !fits.ok())
    return fail(DRIFTLOCK_INVALID, fits.error().message);
  if (lock == nullptr || !lock->get().is_granted()) return DRIFTLOCK_NOT_HELD;
  if (!may_block(*lock->owner)) return DRIFTLOCK_INVALID;
  return outcome_of_store(set_value(*lock->owner->client, lock->get().key(), lock->get().token(),
                                    {value, value_length}));
}

}  // extern "C"

}  // namespace driftlock::c_api
