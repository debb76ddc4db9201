// TableMemory: memory for the tables of an lcore, on transparent huge pages if the kernel has them:
// a table of a million locks is looked up at random, and on ordinary pages every lookup misses the
// TLB too. Used at start only; any one thread.
//
// The kernel gives memory that it lacks, and kills the process that uses it. So an allocation
// beyond available_bytes() throws std::bad_alloc.
#pragma once

#include <cstddef>
#include <memory_resource>

namespace driftlock {

class TableMemory final : public std::pmr::memory_resource {
 public:
  TableMemory();

  // What this process could get when the object was made.
  [[nodiscard]] std::size_t available_bytes() const { return available_bytes_; }
  // Of the present allocations, and of those that a failure has undone.
  [[nodiscard]] std::size_t wanted_bytes() const { return wanted_bytes_; }

 private:
  void* do_allocate(std::size_t bytes, std::size_t alignment) override;
  void do_deallocate(void* memory, std::size_t bytes, std::size_t alignment) override;
  [[nodiscard]] bool do_is_equal(const std::pmr::memory_resource& other) const noexcept override {
    return dynamic_cast<const TableMemory*>(&other) != nullptr;
  }

  const std::size_t available_bytes_;
  std::size_t wanted_bytes_ = 0;
};

}  // namespace driftlock
