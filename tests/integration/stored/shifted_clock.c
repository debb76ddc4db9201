// Preloaded: the time of day is CLOCK_SHIFT_S seconds later, or earlier if that is negative.
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec* now) {
  const int failed = (int)syscall(SYS_clock_gettime, clock, now);
  const char* const shift = getenv("CLOCK_SHIFT_S");
  if (shift != NULL && (clock == CLOCK_REALTIME || clock == CLOCK_TAI))
    now->tv_sec += strtol(shift, NULL, 10);
  return failed;
}
