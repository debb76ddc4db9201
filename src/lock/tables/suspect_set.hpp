// SuspectSet: the sessions that the predictor suspects. Owned by one lcore.
#pragma once

#include <cstdint>
#include <memory_resource>
#include <vector>

namespace driftlock {

class SuspectSet {
 public:
  SuspectSet(std::uint32_t sessions_max, std::pmr::memory_resource* memory)
      : members_(sessions_max, false, memory) {}

  [[nodiscard]] bool none() const { return count_ == 0; }
  [[nodiscard]] bool contains(std::uint32_t session) const { return members_[session]; }
  void add(std::uint32_t session) {
    if (contains(session)) return;
    members_[session] = true;
    ++count_;
  }
  void remove(std::uint32_t session) {
    if (!contains(session)) return;
    members_[session] = false;
    --count_;
  }

 private:
  std::pmr::vector<bool> members_;
  std::uint32_t count_ = 0;
};

}  // namespace driftlock
