// Tells callgrind which instructions of the calling thread count.
#pragma once

#include <valgrind/callgrind.h>

namespace driftlock::budget {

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

}  // namespace driftlock::budget
