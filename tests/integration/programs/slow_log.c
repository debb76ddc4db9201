// Preloaded into a node: a thread pauses after each line that it logs, as if the log's reader had
// preempted it. The pause lasts while the file SLOW_LOG_FLAG exists.
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int fflush(FILE* stream) {
  if (stream == NULL) return fflush_unlocked(NULL);
  flockfile(stream);
  const int result = fflush_unlocked(stream);
  funlockfile(stream);
  usleep(150000);
  const char* flag = getenv("SLOW_LOG_FLAG");
  while (flag != NULL && access(flag, F_OK) == 0) usleep(20000);
  return result;
}
