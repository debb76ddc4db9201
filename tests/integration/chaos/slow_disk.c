// Preloaded into a node: its fsync() and fdatasync() hang while the file SLOW_DISK_FLAG exists.
// Each call also takes SLOW_DISK_MS milliseconds, if that is set.
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static int sync_when_allowed(long call, int descriptor) {
  const char* flag = getenv("SLOW_DISK_FLAG");
  while (flag != NULL && access(flag, F_OK) == 0) usleep(20000);
  const char* delay_ms = getenv("SLOW_DISK_MS");
  if (delay_ms != NULL) usleep((useconds_t)strtoul(delay_ms, NULL, 10) * 1000);
  return (int)syscall(call, descriptor);
}

int fsync(int descriptor) {
  return sync_when_allowed(SYS_fsync, descriptor);
}

int fdatasync(int descriptor) {
  return sync_when_allowed(SYS_fdatasync, descriptor);
}
