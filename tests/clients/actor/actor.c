/* actor NAME HOLD_MAX_MS: see actors.py. */
#include <driftlock.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int main(int argc, char** argv) {
  driftlock_client* client;
  driftlock_lock* lock;
  if (argc != 3 || driftlock_connect(NULL, &client) != DRIFTLOCK_OK) {
    fprintf(stderr, "%s\n", driftlock_last_error());
    return 1;
  }
  setvbuf(stdout, NULL, _IOLBF, 0);
  const driftlock_lock_options options = {.size = sizeof(options),
                                          .wait_ns = DRIFTLOCK_FOREVER,
                                          .hold_max_ns = atoll(argv[2]) * 1000000};
  puts("asks");
  if (driftlock_acquire(client, argv[1], strlen(argv[1]), &options, &lock) != DRIFTLOCK_OK) {
    fprintf(stderr, "%s\n", driftlock_last_refusal());
    return 1;
  }
  puts("granted");
  for (char line[64]; fgets(line, sizeof(line), stdin) != NULL;) {
    int64_t wait_ns = 0;
    if (strcmp(line, "extend\n") == 0) driftlock_extend(lock);
    if (strcmp(line, "progress\n") == 0) driftlock_report_progress(1000000000);
    if (strncmp(line, "usage ", 6) == 0) driftlock_report_usage("heap", atof(line + 6), 1);
    if (driftlock_expected_wait(client, argv[1], strlen(argv[1]), &wait_ns) != DRIFTLOCK_OK)
      return 1;
    printf("state %d %d %d\n", driftlock_still_held(lock), driftlock_should_step_down(lock),
           wait_ns > 0);
  }
  driftlock_release(lock);
  driftlock_disconnect(client);
  return 0;
}
