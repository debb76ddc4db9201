#!/usr/bin/env bash
# No program waits for a deadline in the time of day, which a step of the clock would move.
# usage: check_steady_waits.sh PROGRAM...
set -euo pipefail
BY_TIME_OF_DAY='pthread_(cond_timedwait|mutex_timedlock|rwlock_timed(rd|wr)lock|timedjoin_np)|sem_timedwait'

failed=0
for program in "$@"; do
  imported=$(nm --dynamic --undefined-only "$program")
  if found=$(grep -owE "$BY_TIME_OF_DAY" <<<"$imported"); then
    echo "$program calls $found, whose deadline is in the time of day"
    failed=1
  fi
done
exit "$failed"
