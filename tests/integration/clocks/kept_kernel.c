// Preloaded: the kernel's clock seems to be kept by a daemon that writes a maximum error of 2 ms
// every four seconds, as ntpd-rs does with its root delay. No clock is changed.
#include <sys/timex.h>
#include <time.h>

int adjtimex(struct timex* state) {
  *state =
      (struct timex){.maxerror = 2000 + 500 * (time(NULL) % 4), .esterror = 100, .tick = 10000};
  return TIME_OK;
}
