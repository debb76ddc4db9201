// The C program of scale_test.py, which describes its arguments and output.
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <threads.h>

#include "driftlock.h"

static const driftlock_lock_options kWait = {
    .size = sizeof kWait, .wait_ns = DRIFTLOCK_FOREVER, .exclude_own = 1};

static void must(int outcome) {
  if (outcome == DRIFTLOCK_OK) return;
  printf("failed: %s %s\n", driftlock_outcome_name(outcome), driftlock_last_error());
  exit(1);
}

static void hold(driftlock_client* client, int count, const char* prefix, bool reads) {
  driftlock_lock_options options = kWait;
  options.mode = reads ? DRIFTLOCK_SHARED : DRIFTLOCK_EXCLUSIVE;
  driftlock_lock** locks = calloc((size_t)count, sizeof(void*));
  if (locks == NULL) exit(1);
  for (int i = 0; i < count; ++i) {
    char key[32];
    must(driftlock_acquire(client, key,
                           (size_t)snprintf(key, sizeof key, "%s/%d", prefix, reads ? 0 : i),
                           &options, &locks[i]));
  }
  while (getchar() != EOF) {
    int held = 0;
    for (int i = 0; i < count; ++i) held += driftlock_still_held(locks[i]);
    printf("held %d\n", held);
  }
  free(locks);
}

enum { kKeepers = 200 };  // their records are stored in batches
struct Keeper {
  driftlock_client* client;
  int first;
  int count;
};

static int keep_some(void* argument) {
  const struct Keeper* keeper = argument;
  for (int i = keeper->first; i < keeper->count; i += kKeepers) {
    char key[32];
    driftlock_lock* lock = NULL;
    must(driftlock_acquire(keeper->client, key, (size_t)snprintf(key, sizeof key, "kept/%d", i),
                           &kWait, &lock));
    must(driftlock_keep(lock, 3600'000'000'000, NULL));
    must(driftlock_release(lock));
  }
  return 0;
}

static void keep(driftlock_client* client, int count) {
  struct Keeper keepers[kKeepers];
  thrd_t threads[kKeepers];
  for (int i = 0; i < kKeepers; ++i) {
    keepers[i] = (struct Keeper){client, i, count};
    if (thrd_create(&threads[i], keep_some, &keepers[i]) != thrd_success) exit(1);
  }
  for (int i = 0; i < kKeepers; ++i) thrd_join(threads[i], NULL);
}

static void wait_in_line(driftlock_client* client, int count) {
  uint64_t operation = 0;
  driftlock_lock* lock = NULL;
  for (int i = 0; i < count; ++i) driftlock_acquire_start(client, "job", 3, &kWait, NULL, NULL);
  getchar();
  must(driftlock_acquire(client, "free", 4, &kWait, &lock));
  printf("free %d\n", driftlock_release(lock) == DRIFTLOCK_OK);
  int in_order = 0;
  for (int i = 0; i < count; ++i) {
    struct pollfd ready = {.fd = driftlock_descriptor(client), .events = POLLIN};
    const uint64_t before = operation;
    poll(&ready, 1, -1);
    must(driftlock_next(client, &operation, &lock));
    in_order += operation > before;
    must(driftlock_release(lock));
  }
  printf("in order %d\n", in_order);
}

int main(int count, char** arguments) {
  driftlock_client* client = NULL;
  if (count < 3) return 2;
  setvbuf(stdout, NULL, _IOLBF, 0);
  driftlock_options options = {.size = sizeof options, .use_environment = 1};
  if (count > 4) options.term_ns = strtoll(arguments[4], NULL, 10);
  must(driftlock_connect(&options, &client));
  const int number = (int)strtol(arguments[2], NULL, 10);
  const bool reads = strcmp(arguments[1], "read") == 0;
  if (strcmp(arguments[1], "hold") == 0 || reads) {
    hold(client, number, count > 3 ? arguments[3] : "tenant", reads);
  } else if (strcmp(arguments[1], "keep") == 0) {
    keep(client, number);
  } else {
    wait_in_line(client, number);
  }
  driftlock_disconnect(client);
  return 0;
}
