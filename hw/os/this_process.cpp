#include "hw/os/this_process.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <new>

namespace driftlock {
namespace {

using Cell = std::atomic<pid_t>;

// Memory that the kernel zeroes in any forked child. Null before Linux 4.14.
Cell* cell_cleared_by_fork() {
  void* page =
      mmap(nullptr, sizeof(Cell), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (page == MAP_FAILED) return nullptr;
  if (madvise(page, sizeof(Cell), MADV_WIPEONFORK) == 0) return new (page) Cell(0);
  munmap(page, sizeof(Cell));
  return nullptr;
}

}  // namespace

pid_t this_process() {
  static Cell* const kKnown = cell_cleared_by_fork();
  if (kKnown == nullptr) return getpid();
  pid_t process = kKnown->load(std::memory_order_relaxed);
  if (process == 0) {
    process = getpid();
    kKnown->store(process, std::memory_order_relaxed);
  }
  return process;
}

}  // namespace driftlock
