/* restless FILE SEED: takes the first free one of many locks, and does what an agent could mistake
 * for its death. Then it dies or releases. The kernel's own lock on a byte of FILE ends exactly
 * with the process, so it shows a second holder. Exits 2 for two holders, 3 for a lost lock. */
#define _GNU_SOURCE
#include <driftlock.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

enum { kDescriptorsMax = 64 };
static driftlock_lock* lock;
static int file;

static void linger(void) {
  usleep((useconds_t)(rand() % 8000));
}

static void close_unix_sockets(void) {
  for (int descriptor = 3; descriptor < kDescriptorsMax; ++descriptor) {
    int family = 0;
    socklen_t size = sizeof(family);
    if (getsockopt(descriptor, SOL_SOCKET, SO_DOMAIN, &family, &size) == 0 && family == AF_UNIX)
      close(descriptor);
  }
}

static void fork_a_child(void) {
  const int closes = rand() % 2;
  if (fork() != 0) return;
  for (int descriptor = 0; closes && descriptor < kDescriptorsMax; ++descriptor) close(descriptor);
  linger();
  _exit(0);
}

static void be_stopped(void) {
  const pid_t child = fork();
  if (child == 0) {
    kill(getppid(), SIGSTOP);
    linger();
    kill(getppid(), SIGCONT);
    _exit(0);
  }
  waitpid(child, NULL, 0);
}

static void* finish(void* unused) {
  linger();
  if (!driftlock_still_held(lock)) _exit(3);
  if (rand() % 4 == 0) execlp("sleep", "sleep", "0.01", NULL);
  if (rand() % 2 == 0) raise(SIGKILL); /* process 1 of a namespace survives this */
  close(file);
  _exit(driftlock_release(lock) == DRIFTLOCK_OK ? 0 : 3);
  return unused;
}

int main(int argc, char** argv) {
  driftlock_client* client;
  if (argc != 3 || driftlock_connect(NULL, &client) != DRIFTLOCK_OK) return 1;
  srand((unsigned)atoi(argv[2]));
  struct flock byte = {.l_type = F_WRLCK, .l_len = 1};
  for (char name[32]; lock == NULL; ++byte.l_start) {
    snprintf(name, sizeof(name), "%ld", (long)byte.l_start);
    if (driftlock_acquire(client, name, strlen(name), NULL, &lock) < 0) return 1;
  }
  file = open(argv[1], O_RDWR);
  if (fcntl(file, F_SETLK, &byte) != 0) return 2;
  void (*const acts[])(void) = {linger, close_unix_sockets, fork_a_child, be_stopped};
  for (int count = 0; count < 3; ++count) acts[rand() % 4]();
  pthread_t heir;
  if (rand() % 4 == 0 && pthread_create(&heir, NULL, finish, NULL) == 0) pthread_exit(NULL);
  finish(NULL);
}
