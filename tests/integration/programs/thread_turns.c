// Threads that share one client of the C library: they exclude each other, a child of fork() is
// told that the client is not its own, and the client may be closed while acquires are under way.
// usage: thread_turns SERVER KEY_FILE FILE THREADS TURNS
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "src/client/driftlock.h"

#define SECOND INT64_C(1000000000)

static const char* file_name;
static int turns;

static void fail(const char* what) {
  fprintf(stderr, "%s: %s\n", what, driftlock_last_error());
  exit(1);
}

// Adds one without any care: the lock is the only thing that keeps others out.
static void add_one(void) {
  long number = 0;
  FILE* file = fopen(file_name, "r+");
  if (file == NULL || fscanf(file, "%ld", &number) != 1) {
    perror(file_name);
    exit(1);
  }
  rewind(file);
  fprintf(file, "%ld\n", number + 1);
  fclose(file);
}

static void* take_turns(void* user) {
  driftlock_client* client = user;
  const driftlock_lock_options options = {.size = sizeof options, .wait_ns = DRIFTLOCK_FOREVER};
  for (int i = 0; i < turns; ++i) {
    driftlock_lock* lock = NULL;
    if (driftlock_acquire(client, "counter", 7, &options, &lock) != DRIFTLOCK_OK) fail("acquire");
    add_one();
    if (driftlock_release(lock) != DRIFTLOCK_OK) fail("release");
  }
  return NULL;
}

static driftlock_client* connect_to(char** arguments) {
  const driftlock_options options = {
      .size = sizeof options, .server = arguments[1], .key_file = arguments[2]};
  driftlock_client* client = NULL;
  if (driftlock_connect(&options, &client) != DRIFTLOCK_OK) fail("connect");
  return client;
}

static void check_child(driftlock_client* client) {
  const driftlock_lock_options options = {.size = sizeof options, .wait_ns = DRIFTLOCK_FOREVER};
  driftlock_lock* lock = NULL;
  if (driftlock_acquire(client, "parent", 6, &options, &lock) != DRIFTLOCK_OK) fail("acquire");
  const pid_t child = fork();
  if (child == 0) {
    driftlock_lock* other = NULL;
    const int outcome = driftlock_acquire(client, "child", 5, NULL, &other);
    if (driftlock_still_held(lock)) _exit(1);
    driftlock_release(lock);
    driftlock_disconnect(client);
    _exit(outcome == DRIFTLOCK_INVALID ? 0 : 1);
  }
  int status = 0;
  while (waitpid(child, &status, 0) < 0 && errno == EINTR) {
  }
  if (status != 0) fail("the child used its parent's client");
  if (!driftlock_still_held(lock)) fail("the child took its parent's lock");
  if (driftlock_release(lock) != DRIFTLOCK_OK) fail("the child released its parent's lock");
}

// Closed with acquires outstanding: what other threads open afterwards is left alone.
static void check_closing(char** arguments) {
  const driftlock_lock_options options = {
      .size = sizeof options, .wait_ns = 60 * SECOND, .exclude_own = 1};
  for (int round = 0; round < 20; ++round) {
    driftlock_client* client = connect_to(arguments);
    driftlock_lock* lock = NULL;
    if (driftlock_acquire(client, "busy", 4, &options, &lock) != DRIFTLOCK_OK) fail("acquire");
    for (int i = 0; i < 5; ++i) driftlock_acquire_start(client, "busy", 4, &options, NULL, NULL);
    driftlock_disconnect(client);
    int pipes[2];
    char byte = 0;
    if (pipe(pipes) != 0) exit(1);
    close(pipes[1]);
    if (read(pipes[0], &byte, 1) != 0) fail("written into a descriptor of the program's own");
    close(pipes[0]);
  }
}

int main(int count, char** arguments) {
  if (count != 6) return 2;
  file_name = arguments[3];
  const int thread_count = atoi(arguments[4]);
  turns = atoi(arguments[5]);
  driftlock_client* client = connect_to(arguments);
  pthread_t threads[64];
  for (int i = 0; i < thread_count; ++i) pthread_create(&threads[i], NULL, take_turns, client);
  for (int i = 0; i < thread_count; ++i) pthread_join(threads[i], NULL);
  check_child(client);
  driftlock_disconnect(client);
  check_closing(arguments);
  return 0;
}
