// Holds COUNT locks through the C library, and says after each line that it reads how many are held
// still. usage: hold_many SERVER KEY_FILE COUNT [default-term]
#include <stdio.h>
#include <stdlib.h>

#include "src/client/driftlock.h"

int main(int count, char** arguments) {
  if (count != 4 && count != 5) return 2;
  const driftlock_options options = {.size = sizeof options,
                                     .server = arguments[1],
                                     .key_file = arguments[2],
                                     .term_ns = count == 5 ? 0 : INT64_C(30000000000)};
  driftlock_client* client = NULL;
  if (driftlock_connect(&options, &client) != DRIFTLOCK_OK) {
    fprintf(stderr, "connect: %s\n", driftlock_last_error());
    return 1;
  }
  const int wanted = atoi(arguments[3]);
  driftlock_lock** locks = calloc((size_t)wanted, sizeof *locks);
  if (locks == NULL) return 1;
  for (int i = 0; i < wanted; ++i) {
    char key[32];
    const int length = snprintf(key, sizeof key, "c/%d", i);
    if (driftlock_acquire(client, key, (size_t)length, NULL, &locks[i]) != DRIFTLOCK_OK) {
      fprintf(stderr, "acquire %s: %s\n", key, driftlock_last_error());
      return 1;
    }
  }
  printf("holding\n");
  fflush(stdout);
  while (getchar() != EOF) {
    int held = 0;
    for (int i = 0; i < wanted; ++i) held += driftlock_still_held(locks[i]);
    printf("%d\n", held);
    fflush(stdout);
  }
  driftlock_disconnect(client);
  free(locks);
  return 0;
}
