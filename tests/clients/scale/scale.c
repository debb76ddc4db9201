// The C program of scale_test.py, which describes its arguments and output.
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "driftlock.h"

static const driftlock_lock_options kWait = {
    .size = sizeof kWait, .wait_ns = DRIFTLOCK_FOREVER, .exclude_own = 1};

static void must(int outcome) {
  if (outcome == DRIFTLOCK_OK) return;
  printf("failed: %s %s\n", driftlock_outcome_name(outcome), driftlock_last_error());
  exit(1);
}

static void hold(driftlock_client* client, int count, const char* prefix) {
  driftlock_lock** locks = calloc((size_t)count, sizeof(void*));
  if (locks == NULL) exit(1);
  for (int i = 0; i < count; ++i) {
    char key[32];
    must(driftlock_acquire(client, key, (size_t)snprintf(key, sizeof key, "%s/%d", prefix, i),
                           &kWait, &locks[i]));
  }
  while (getchar() != EOF) {
    int held = 0;
    for (int i = 0; i < count; ++i) held += driftlock_still_held(locks[i]);
    printf("held %d\n", held);
  }
  free(locks);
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
  if (strcmp(arguments[1], "hold") == 0) {
    hold(client, number, count > 3 ? arguments[3] : "tenant");
  } else {
    wait_in_line(client, number);
  }
  driftlock_disconnect(client);
  return 0;
}
