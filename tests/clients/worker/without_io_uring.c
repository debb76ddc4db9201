// Preloaded into Node.js: io_uring_setup() fails, as on a kernel without it. CRIU cannot save a
// process that has a ring, and libuv has no setting that avoids the ring for its epoll calls.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdarg.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { kArgumentsMax = 6 };

long syscall(long number, ...) {
  if (number == SYS_io_uring_setup) {
    errno = ENOSYS;
    return -1;
  }
  long given[kArgumentsMax];
  va_list arguments;
  va_start(arguments, number);
  for (int i = 0; i < kArgumentsMax; ++i) given[i] = va_arg(arguments, long);
  va_end(arguments);
  long (*next)(long, ...) = NULL;
  *(void**)&next = dlsym(RTLD_NEXT, "syscall");
  return next(number, given[0], given[1], given[2], given[3], given[4], given[5]);
}
