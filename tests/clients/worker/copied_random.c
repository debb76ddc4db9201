// Preloaded: getrandom() gives the same bytes in every process, as it does in two copies of one
// process with glibc 2.41.
#include <string.h>
#include <sys/random.h>

ssize_t getrandom(void* buffer, size_t length, unsigned flags) {
  (void)flags;
  memset(buffer, 1, length);
  return (ssize_t)length;
}
