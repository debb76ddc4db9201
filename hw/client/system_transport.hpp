// SystemTransport: what the transports of a real machine share: the process that they belong to,
// and how callers wait while another one receives. Any thread.
#pragma once

#include <atomic>
#include <cstdint>

#include "hw/os/this_process.hpp"
#include "src/base/poll_budget.hpp"
#include "src/client/local_time.hpp"

namespace driftlock {

class SystemTransport : public client::Transport {
 public:
  [[nodiscard]] bool is_ours() const override { return this_process() == process_; }
  [[nodiscard]] Result<std::size_t> receive_yielding(std::span<std::uint8_t> buffer,
                                                     Endpoint& from) override;
  // Uses a futex, so that one system call wakes the waiters of any number of bits.
  void wait_for_bit(std::atomic<std::uint32_t>& word, std::uint32_t bit) override;
  void set_bits(std::atomic<std::uint32_t>& word, std::uint32_t bits) override;

 private:
  template <typename HasCome>
  void yield_until(int turns, const HasCome& has_come);

  const pid_t process_ = this_process();
  PollBudget budget_;
  std::atomic<std::uint32_t> asleep_ = 0;  // callers that may be in the futex
};

}  // namespace driftlock
