/* The program of ../workers.py for C. */
#include <driftlock.h>
#include <pthread.h>
#include <search.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { kMillisecondNs = 1000000, kPollUs = 20000, kClientsMax = 512, kBusyThreads = 2 };

typedef struct {
  char verb[8], who[128], text[128];
  long numbers[4];
  driftlock_client* client;
} Command;

static void say(const Command* command, const char* word) {
  dprintf(STDOUT_FILENO, "%s %s\n", command->who, word);
}

static void* close_client(void* user) {
  const Command* command = user;
  if (driftlock_close(command->client) == DRIFTLOCK_OK) say(command, "closed");
  return NULL;
}

static void* abandon(void* user) {
  driftlock_work_abandon(((const Command*)user)->client);
  return close_client(user);
}

static void work(void* user, const driftlock_lock* lock) {
  const Command* command = user;
  say(command, "begin");
  if (command->numbers[3]) close_client(user);
  while (driftlock_still_held(lock)) usleep(kPollUs);
  say(command, "told");
  usleep((useconds_t)command->numbers[0] * 1000);
  say(command, "end");
}

static void* lead(void* user) {
  const Command* command = user;
  driftlock_lock_options options = {.size = sizeof(options)};
  options.grace_ns = command->numbers[1] * kMillisecondNs;
  options.hold_max_ns = command->numbers[2] * kMillisecondNs;
  driftlock_lead_with(command->client, command->text, strlen(command->text), &options, work, user);
  say(command, "over");
  return NULL;
}

static void* hold(void* user) {
  const Command* command = user;
  const driftlock_lock_options options = {.size = sizeof(options), .wait_ns = DRIFTLOCK_FOREVER};
  driftlock_lock* lock = NULL;
  if (driftlock_acquire(command->client, command->text, strlen(command->text), &options, &lock) ==
      DRIFTLOCK_OK) {
    if (strcmp(command->verb, "drop") == 0) {
      say(command, "granted");
      return NULL;
    }
    work(user, lock);
    driftlock_release(lock);
  }
  say(command, "over");
  return NULL;
}

static void answered(void* user, uint64_t operation, int outcome, driftlock_lock* lock) {
  (void)operation;
  say(user, outcome == DRIFTLOCK_OK ? "granted" : "over");
  driftlock_release_start(lock);
}

static void* compute(void* user) {
  const Command* command = user;
  for (const time_t end = time(NULL) + command->numbers[0] / 1000; time(NULL) < end;) {
  }
  say(command, "idle");
  return NULL;
}

static long number_in(const char* variable) {
  const char* text = getenv(variable);
  return text == NULL ? 0 : strtol(text, NULL, 10);
}

static void open_client(Command* command) {
  const driftlock_options options = {.size = sizeof(options),
                                     .server = command->text[0] == '-' ? NULL : command->text,
                                     .key_file = getenv("CODE_KEY_FILE"),
                                     .client_id = (uint64_t)number_in("CODE_CLIENT_ID"),
                                     .term_ns = command->numbers[0] * kMillisecondNs,
                                     .timeout_ns = command->numbers[1] * kMillisecondNs,
                                     .namespace_id = (uint16_t)number_in("CODE_NAMESPACE"),
                                     .names_namespace = getenv("CODE_NAMESPACE") != NULL,
                                     .resume_within_ns = command->numbers[2] * kMillisecondNs};
  const bool is_open = driftlock_connect(&options, &command->client) == DRIFTLOCK_OK;
  if (!is_open) dprintf(STDERR_FILENO, "%s\n", driftlock_last_error());
  say(command, is_open ? "opened" : "refused");
}

static void obey(Command* command) {
  ENTRY* const known = hsearch((ENTRY){command->who, NULL}, ENTER);
  command->client = known->data;
  if (strcmp(command->verb, "open") == 0) {
    open_client(command);
    known->data = command->client;
  } else if (strcmp(command->verb, "wait") == 0) {
    const driftlock_lock_options options = {.size = sizeof(options),
                                            .wait_ns = command->numbers[0] * kMillisecondNs,
                                            .hold_min_ns = command->numbers[1] * kMillisecondNs};
    driftlock_acquire_start(command->client, command->text, strlen(command->text), &options,
                            answered, command);
  } else if (strcmp(command->verb, "busy") == 0) {
    pthread_t threads[kBusyThreads];
    for (int i = 0; i < kBusyThreads; ++i) pthread_create(&threads[i], NULL, compute, command);
  } else {
    pthread_t thread;
    void* (*run)(void*) = hold;
    if (strcmp(command->verb, "lead") == 0) run = lead;
    if (strcmp(command->verb, "close") == 0) run = close_client;
    if (strcmp(command->verb, "abandon") == 0) run = abandon;
    pthread_create(&thread, NULL, run, command);
  }
}

int main(void) {
  hcreate(kClientsMax);
  for (char line[512]; fgets(line, sizeof(line), stdin) != NULL;) {
    Command* const command = calloc(1, sizeof(Command));
    long* const numbers = command->numbers;
    sscanf(line, "%7s %127s %127s %ld %ld %ld %ld", command->verb, command->who, command->text,
           numbers, numbers + 1, numbers + 2, numbers + 3);
    obey(command);
  }
  return 0;
}
