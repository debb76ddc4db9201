// Marks the instructions that count: for callgrind, or for the compiler's profile in a build with
// -Db_pgo=generate (tools/build-release).
#pragma once

#ifdef DRIFTLOCK_TRAINING
extern "C" {
#include <gcov.h>
}
#else
#include <valgrind/callgrind.h>
#endif

namespace driftlock::budget {

#ifdef DRIFTLOCK_TRAINING

// The profile counts all threads, including the node's work within a client's call.
template <typename Work>
void run_counting(bool /*counts*/, const Work& work) {
  work();
}

// Only `work` goes into the profile. The client's thread also runs while the client connects and
// closes, so the counts of those steps differ between runs.
template <typename Work>
void run_alone_counting(const Work& work) {
  __gcov_reset();
  work();
  __gcov_dump();
}

#else

inline thread_local bool is_counting = false;

template <typename Work>
void run_counting(bool counts, const Work& work) {
  const bool toggles = is_counting != counts;
  const auto toggle = [toggles] {
    if (!toggles) return;
    is_counting = !is_counting;
    CALLGRIND_TOGGLE_COLLECT;
  };
  toggle();
  work();
  toggle();
}

template <typename Work>
void run_alone_counting(const Work& work) {
  run_counting(true, work);
}

#endif

}  // namespace driftlock::budget
