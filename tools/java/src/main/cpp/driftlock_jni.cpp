// The native methods of driftlock.Native. The library's own thread never calls into the JVM, so a
// collector's pause delays no renewal. A pointer travels as a long, and a text as UTF-8 bytes.
#include <jni.h>
#include <poll.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "driftlock.h"

namespace {

template <typename T>
T* pointer(jlong address) {
  return std::bit_cast<T*>(static_cast<std::intptr_t>(address));
}

jlong address_of(const void* object) {
  return std::bit_cast<std::intptr_t>(object);
}

std::string string_of(JNIEnv* env, jbyteArray bytes) {
  const jsize length = env->GetArrayLength(bytes);
  std::string text(length, '\0');
  env->GetByteArrayRegion(bytes, 0, length, reinterpret_cast<jbyte*>(text.data()));
  return text;
}

// Null if an exception is pending.
jbyteArray bytes_of(JNIEnv* env, std::string_view text) {
  const auto length = static_cast<jsize>(text.size());
  jbyteArray bytes = env->ExceptionCheck() ? nullptr : env->NewByteArray(length);
  if (bytes != nullptr)
    env->SetByteArrayRegion(bytes, 0, length, reinterpret_cast<const jbyte*>(text.data()));
  return bytes;
}

const char* null_if_empty(const std::string& text) {
  return text.empty() ? nullptr : text.c_str();
}

// Leaves an exception pending unless the outcome is DRIFTLOCK_OK.
bool check(JNIEnv* env, jclass native, int outcome) {
  if (outcome == DRIFTLOCK_OK) return true;
  jmethodID fail = env->GetStaticMethodID(native, "fail", "([B[B)V");
  jbyteArray code = bytes_of(env, driftlock_outcome_name(outcome));
  jbyteArray cause = bytes_of(env, outcome < 0 ? driftlock_last_error() : driftlock_last_refusal());
  if (cause != nullptr) env->CallStaticVoidMethod(native, fail, code, cause);
  return false;
}

// A wait that ends without the lock is no error.
bool check_grant(JNIEnv* env, jclass native, int outcome) {
  return outcome != DRIFTLOCK_BUSY && outcome != DRIFTLOCK_TIMEOUT &&
         outcome != DRIFTLOCK_CANCELLED && check(env, native, outcome);
}

class LockOptions : public driftlock_lock_options {
 public:
  // The order is that of LockOptions.numbers(). Each item ends with a zero byte.
  LockOptions(JNIEnv* env, jlongArray given, jbyteArray items)
      : driftlock_lock_options{}, names_(items != nullptr ? string_of(env, items) : "") {
    std::array<jlong, 11> numbers{};
    env->GetLongArrayRegion(given, 0, numbers.size(), numbers.data());
    std::tie(mode, permits, permits_max, wait_ns, hold_min_ns, hold_max_ns, stands_by, resizes,
             grace_ns, priority, ask_to_yield) = std::tuple_cat(numbers);
    size = sizeof(driftlock_lock_options);
    exclude_own = 1;  // Java's threads are not the system's
    for (std::size_t at = 0; at < names_.size(); at = names_.find('\0', at) + 1)
      items_.push_back(&names_[at]);
    any_of = items_.empty() ? nullptr : items_.data();
    any_of_count = items_.size();
  }
  LockOptions(const LockOptions&) = delete;
  LockOptions& operator=(const LockOptions&) = delete;

 private:
  std::string names_;
  std::vector<const char*> items_;
};

class UsingStop {
 public:
  explicit UsingStop(jlong stop) { driftlock_stop_use(pointer<driftlock_stop>(stop)); }
  ~UsingStop() { driftlock_stop_use(nullptr); }
  UsingStop(const UsingStop&) = delete;
  UsingStop& operator=(const UsingStop&) = delete;
};

struct Listener {
  JNIEnv* env;
  jclass native;
  jobject consumer;
};

// Runs on the Java thread that has asked. An exception ends a watch.
int tell(void* user, const driftlock_holder* holder) {
  const auto [env, native, consumer] = *static_cast<const Listener*>(user);
  if (env->PushLocalFrame(4) != 0) return 0;
  jmethodID method =
      env->GetStaticMethodID(native, "tell", "(Ljava/util/function/Consumer;ZIIJJ[B[B[BZZ)V");
  jbyteArray who = bytes_of(env, holder->who);
  jbyteArray address = bytes_of(env, holder->address);
  if (jbyteArray value = bytes_of(env, {holder->value, holder->value_length})) {
    env->CallStaticVoidMethod(native, method, consumer, holder->known != 0, holder->holders,
                              holder->waiters, holder->token, holder->client_id, who, address,
                              value, holder->kept_until_ns != 0, holder->follows_gap != 0);
  }
  const bool goes_on = !env->ExceptionCheck();
  env->PopLocalFrame(nullptr);
  return goes_on ? 1 : 0;
}

void tell_listed(void* user, const driftlock_listed_lock* lock) {
  const auto [env, native, list] = *static_cast<const Listener*>(user);
  jbyteArray name = bytes_of(env, {lock->key, lock->key_length});
  if (name == nullptr) return;
  jmethodID method = env->GetStaticMethodID(native, "add", "(Ljava/util/List;[BIIJZ)V");
  env->CallStaticVoidMethod(native, method, list, name, lock->holders, lock->waiters, lock->token,
                            lock->is_kept != 0);
  env->DeleteLocalRef(name);
}

}  // namespace

extern "C" {

JNIEXPORT jlong Java_driftlock_Native_connect(JNIEnv* env, jclass native, jbyteArray server,
                                              jbyteArray key_file, jbyteArray description,
                                              jlong client_id, jint namespace_id, jlong term_ns,
                                              jlong timeout_ns, jint lock_delay_ms,
                                              jlong resume_within_ns, jboolean early_grants,
                                              jboolean lazy) {
  const std::array texts{string_of(env, server), string_of(env, key_file),
                         string_of(env, description)};
  driftlock_options options{};
  options.size = sizeof(options);
  options.server = null_if_empty(texts[0]);
  options.key_file = null_if_empty(texts[1]);
  options.description = null_if_empty(texts[2]);
  options.client_id = client_id;
  options.namespace_id = static_cast<std::uint16_t>(std::max(namespace_id, 0));
  options.names_namespace = namespace_id >= 0 ? 1 : 0;
  options.term_ns = term_ns;
  options.timeout_ns = timeout_ns;
  options.lock_delay_ms = lock_delay_ms;
  options.early_grants = early_grants;
  options.lazy = lazy;
  options.resume_within_ns = resume_within_ns;
  driftlock_client* client = nullptr;
  check(env, native, driftlock_connect(&options, &client));
  return address_of(client);
}

JNIEXPORT void Java_driftlock_Native_close(JNIEnv* env, jclass native, jlong client) {
  check(env, native, driftlock_close(pointer<driftlock_client>(client)));
}

JNIEXPORT void Java_driftlock_Native_abandon(JNIEnv*, jclass, jlong client) {
  driftlock_work_abandon(pointer<driftlock_client>(client));
}

JNIEXPORT void Java_driftlock_Native_disconnect(JNIEnv*, jclass, jlong client) {
  driftlock_disconnect(pointer<driftlock_client>(client));
}

JNIEXPORT jlong Java_driftlock_Native_newStop(JNIEnv*, jclass) {
  return address_of(driftlock_stop_new());
}

JNIEXPORT void Java_driftlock_Native_requestStop(JNIEnv*, jclass, jlong stop) {
  driftlock_stop_request(pointer<driftlock_stop>(stop));
}

JNIEXPORT void Java_driftlock_Native_freeStop(JNIEnv*, jclass, jlong stop) {
  driftlock_stop_free(pointer<driftlock_stop>(stop));
}

JNIEXPORT jlong Java_driftlock_Native_acquire(JNIEnv* env, jclass native, jlong client,
                                              jbyteArray name, jlongArray numbers, jbyteArray items,
                                              jlong stop) {
  const std::string key = string_of(env, name);
  const LockOptions options(env, numbers, items);
  const UsingStop meanwhile(stop);
  driftlock_lock* lock = nullptr;
  check_grant(env, native,
              driftlock_acquire(pointer<driftlock_client>(client), key.data(), key.size(), &options,
                                &lock));
  return address_of(lock);
}

JNIEXPORT jlong Java_driftlock_Native_startAcquire(JNIEnv* env, jclass native, jlong client,
                                                   jbyteArray name, jlongArray numbers,
                                                   jbyteArray items) {
  const std::string key = string_of(env, name);
  const LockOptions options(env, numbers, items);
  const std::uint64_t operation = driftlock_acquire_start(
      pointer<driftlock_client>(client), key.data(), key.size(), &options, nullptr, nullptr);
  if (operation == 0 && items != nullptr) check(env, native, DRIFTLOCK_INVALID);
  return static_cast<jlong>(operation);
}

JNIEXPORT void Java_driftlock_Native_cancel(JNIEnv*, jclass, jlong client, jlong operation) {
  driftlock_acquire_cancel(pointer<driftlock_client>(client), operation);
}

JNIEXPORT jlong Java_driftlock_Native_next(JNIEnv* env, jclass native, jlong address,
                                           jlongArray operation) {
  auto* const client = pointer<driftlock_client>(address);
  std::uint64_t number = 0;
  driftlock_lock* lock = nullptr;
  int outcome = 0;
  while ((outcome = driftlock_next(client, &number, &lock)) == DRIFTLOCK_PENDING) {
    pollfd waiting{driftlock_descriptor(client), POLLIN, 0};
    poll(&waiting, 1, -1);
  }
  const auto told = static_cast<jlong>(number);
  env->SetLongArrayRegion(operation, 0, 1, &told);
  check_grant(env, native, outcome);
  return address_of(lock);
}

JNIEXPORT jboolean Java_driftlock_Native_acquireGroup(JNIEnv* env, jclass native, jlong client,
                                                      jobjectArray names, jintArray modes,
                                                      jlong wait_ns, jlong stop,
                                                      jlongArray granted) {
  const jsize count = env->GetArrayLength(names);
  std::vector<std::string> keys(count);
  std::vector<driftlock_group_member> members(count);
  for (jsize i = 0; i < count; ++i) {
    jobject name = env->GetObjectArrayElement(names, i);
    keys[i] = string_of(env, static_cast<jbyteArray>(name));
    env->DeleteLocalRef(name);
    members[i] = {keys[i].data(), keys[i].size(), 0};
    env->GetIntArrayRegion(modes, i, 1, &members[i].mode);
  }
  std::vector<driftlock_lock*> locks(count);
  const UsingStop meanwhile(stop);
  const int outcome = driftlock_acquire_group(pointer<driftlock_client>(client), members.data(),
                                              count, wait_ns, locks.data());
  if (!check_grant(env, native, outcome)) return JNI_FALSE;
  for (jsize i = 0; i < count; ++i) {
    const jlong address = address_of(locks[i]);
    env->SetLongArrayRegion(granted, i, 1, &address);
  }
  return JNI_TRUE;
}

JNIEXPORT jboolean Java_driftlock_Native_release(JNIEnv*, jclass, jlong address) {
  auto* const lock = pointer<driftlock_lock>(address);
  const bool was_held = driftlock_still_held(lock) != 0;
  const int outcome = driftlock_release(lock);
  return outcome == DRIFTLOCK_OK || (was_held && outcome == DRIFTLOCK_NO_ANSWER);
}

JNIEXPORT void Java_driftlock_Native_decline(JNIEnv*, jclass, jlong lock) {
  driftlock_decline(pointer<driftlock_lock>(lock));
}

JNIEXPORT jboolean Java_driftlock_Native_beginWork(JNIEnv*, jclass, jlong lock, jlong grace_ns,
                                                   jboolean steps_down) {
  return driftlock_work_begin(pointer<driftlock_lock>(lock), grace_ns, steps_down) != 0;
}

JNIEXPORT jboolean Java_driftlock_Native_convert(JNIEnv* env, jclass native, jlong lock, jint mode,
                                                 jlong wait_ns, jlong stop) {
  const UsingStop meanwhile(stop);
  return check_grant(env, native, driftlock_convert(pointer<driftlock_lock>(lock), mode, wait_ns));
}

JNIEXPORT void Java_driftlock_Native_list(JNIEnv* env, jclass native, jlong client,
                                          jbyteArray prefix, jobject list) {
  const std::string text = string_of(env, prefix);
  Listener listener{env, native, list};
  check(env, native,
        driftlock_list(pointer<driftlock_client>(client), text.data(), text.size(), tell_listed,
                       &listener));
}

JNIEXPORT jlong Java_driftlock_Native_token(JNIEnv*, jclass, jlong lock) {
  return static_cast<jlong>(driftlock_token(pointer<driftlock_lock>(lock)));
}

JNIEXPORT jbyteArray Java_driftlock_Native_item(JNIEnv* env, jclass, jlong lock) {
  std::array<char, DRIFTLOCK_ITEM_SIZE> item{};
  return bytes_of(env, {item.data(), driftlock_item(pointer<driftlock_lock>(lock), item.data())});
}

JNIEXPORT jboolean Java_driftlock_Native_isHeld(JNIEnv*, jclass, jlong lock) {
  return driftlock_still_held(pointer<driftlock_lock>(lock)) != 0;
}

JNIEXPORT jboolean Java_driftlock_Native_tryResume(JNIEnv*, jclass, jlong lock) {
  return driftlock_await_resume(pointer<driftlock_lock>(lock), 0) != DRIFTLOCK_NOT_HELD;
}

JNIEXPORT jlong Java_driftlock_Native_remainingNanos(JNIEnv*, jclass, jlong lock) {
  return driftlock_remaining_ns(pointer<driftlock_lock>(lock));
}

JNIEXPORT jboolean Java_driftlock_Native_shouldStepDown(JNIEnv*, jclass, jlong lock) {
  return driftlock_should_step_down(pointer<driftlock_lock>(lock)) != 0;
}

JNIEXPORT jboolean Java_driftlock_Native_extend(JNIEnv*, jclass, jlong lock) {
  return driftlock_extend(pointer<driftlock_lock>(lock)) != 0;
}

JNIEXPORT jbyteArray Java_driftlock_Native_keep(JNIEnv* env, jclass native, jlong lock,
                                                jlong for_ns) {
  std::array<char, DRIFTLOCK_HANDLE_SIZE> handle{};
  check(env, native, driftlock_keep(pointer<driftlock_lock>(lock), for_ns, handle.data()));
  return bytes_of(env, handle.data());
}

JNIEXPORT void Java_driftlock_Native_setValue(JNIEnv* env, jclass native, jlong lock,
                                              jbyteArray bytes) {
  const std::string value = string_of(env, bytes);
  check(env, native,
        driftlock_set_value(pointer<driftlock_lock>(lock), value.data(), value.size()));
}

JNIEXPORT void Java_driftlock_Native_extendKept(JNIEnv* env, jclass native, jlong client,
                                                jbyteArray handle, jlong for_ns) {
  const std::string text = string_of(env, handle);
  check(env, native,
        driftlock_extend_kept(pointer<driftlock_client>(client), text.c_str(), for_ns));
}

JNIEXPORT void Java_driftlock_Native_releaseKept(JNIEnv* env, jclass native, jlong client,
                                                 jbyteArray handle) {
  const std::string text = string_of(env, handle);
  check(env, native, driftlock_release_kept(pointer<driftlock_client>(client), text.c_str()));
}

JNIEXPORT void Java_driftlock_Native_query(JNIEnv* env, jclass native, jlong client,
                                           jbyteArray name, jobject consumer) {
  const std::string key = string_of(env, name);
  Listener listener{env, native, consumer};
  check(env, native,
        driftlock_query(
            pointer<driftlock_client>(client), key.data(), key.size(),
            [](void* user, const driftlock_holder* holder) { tell(user, holder); }, &listener));
}

JNIEXPORT void Java_driftlock_Native_watch(JNIEnv* env, jclass native, jlong client,
                                           jbyteArray name, jobject consumer, jlong stop) {
  const std::string key = string_of(env, name);
  Listener listener{env, native, consumer};
  const UsingStop meanwhile(stop);
  check(
      env, native,
      driftlock_watch(pointer<driftlock_client>(client), key.data(), key.size(), tell, &listener));
}

JNIEXPORT void Java_driftlock_Native_reportUsage(JNIEnv* env, jclass native, jbyteArray name,
                                                 jdouble used, jdouble limit) {
  check(env, native, driftlock_report_usage(string_of(env, name).c_str(), used, limit));
}

JNIEXPORT void Java_driftlock_Native_reportProgress(JNIEnv* env, jclass native, jlong within_ns) {
  check(env, native, driftlock_report_progress(within_ns));
}

}  // extern "C"
