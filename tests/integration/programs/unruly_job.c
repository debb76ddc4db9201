// unruly_job FILE HABITS: a job that is hard to stop. All its processes share an flock() on FILE,
// and add a byte to it every 2 ms, for a minute at most. HABITS is any of these letters:
//   f  forks            d  daemonizes              i  ignores signals
//   t  ends its main thread                        h  moves to a new process 200 times
//   w  the first process ends at once, and the others after 100 writes
#define _GNU_SOURCE
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

static int file;
static const char* habits;

static int has(char habit) {
  return strchr(habits, habit) != NULL;
}

static void* work(void* unused) {
  int hops = has('h') ? 200 : 0;
  for (int left = has('w') ? 100 : 30000; left > 0 && write(file, "x", 1) == 1; --left) {
    usleep(2000);
    if (getsid(0) == getpid() && hops-- > 0) {
      if (fork() > 0) _exit(0);
      setsid();
    }
  }
  return unused;
}

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  habits = argv[2];
  file = open(argv[1], O_WRONLY | O_APPEND);
  if (file < 0 || flock(file, LOCK_EX) != 0) return 2;
  if (has('i')) {
    (void)signal(SIGTERM, SIG_IGN);
    (void)signal(SIGHUP, SIG_IGN);
  }
  if (has('w') && fork() > 0) return 0;
  if (has('f')) (void)fork();
  if (has('d') && fork() == 0) {
    if (fork() > 0) _exit(0);
    setsid();
  }
  if (!has('t')) return work(NULL) != NULL;
  pthread_t thread;
  if (pthread_create(&thread, NULL, work, NULL) != 0) return 2;
  pthread_exit(NULL);
}
