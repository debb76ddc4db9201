// CopiedProgram: takes one lock or a group, perhaps upgrades it, releases it, and begins anew. Two
// of them with the same plan and the same input do the same.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "tests/sim/simulator/client_core.hpp"
#include "tests/sim/simulator/events.hpp"
#include "tests/sim/simulator/network.hpp"

namespace driftlock::sim {

class CopiedProgram {
 public:
  struct Plan {
    std::uint32_t number = 0;  // of the process
    std::uint64_t seed = 0;
    std::uint32_t keys = 1;
    client::SessionOptions session;
    std::string core;  // see ClientPlan
  };
  using Send = std::function<void(std::vector<std::uint8_t>)>;

  CopiedProgram(Events& events, const Plan& plan, Send send);

  void receive(const Packet& packet);
  // Whether a snapshot may be taken now: docs/client-reference.md.
  [[nodiscard]] bool is_at_rest() const { return asked_ == 0 && holds_.empty() && core_->idle(); }
  // The process is restored after that time, with fresh random numbers.
  void restore(std::uint32_t seed, Nanoseconds after_ns, bool clock_runs_on);
  [[nodiscard]] bool conflicts_with(const CopiedProgram& other) const;
  [[nodiscard]] std::uint64_t grants() const { return grants_; }

 private:
  struct Hold {
    client::GroupMember member;
    std::uint64_t token = 0;
    std::shared_ptr<client::LockView> view;
  };

  [[nodiscard]] client::LocalTime now() const;
  [[nodiscard]] bool runs() const { return events_.now_ns() >= stopped_until_ns_; }
  [[nodiscard]] bool believes(const Hold& hold) const;
  [[nodiscard]] client::Operation choose();
  void submit(const client::Operation& operation);
  void act();
  void complete(const client::Completion& completion);
  void pump();

  Events& events_;
  const Plan plan_;
  const Send send_;
  Random choices_;
  Random kernel_;
  std::unique_ptr<ClientCore> core_;
  std::vector<Hold> holds_;
  client::Operation operation_;
  client::OperationId asked_ = 0;
  Nanoseconds acts_at_ns_ = 0;  // local
  Nanoseconds wake_ns_ = kNever;
  Nanoseconds stopped_until_ns_ = 0;
  Nanoseconds clock_behind_ns_ = 0;
  std::uint64_t grants_ = 0;
};

}  // namespace driftlock::sim
