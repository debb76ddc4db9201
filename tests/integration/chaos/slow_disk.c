// Preloaded into a node: its fsync() and fdatasync() hang while the file SLOW_DISK_FLAG exists.
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static int sync_when_allowed(long call, int descriptor) {
  const char* flag = getenv("SLOW_DISK_FLAG");
  while (flag != NULL && access(flag, F_OK) == 0) usleep(20000);
  return (int)syscall(call, descriptor);
}

int fsync(int descriptor) {
  return sync_when_allowed(SYS_fsync, descriptor);
}

int fdatasync(int descriptor) {
  return sync_when_allowed(SYS_fdatasync, descriptor);
}
