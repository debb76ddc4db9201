// SimClient: a program on a machine of its own: a client's core, and a few tasks
// that take locks, alone or in groups, hold them for a while, convert some and give them back. It
// dies and comes back, is stopped and goes on; its clocks are its own. One thread.
//
// client.cpp has its life, clocks and socket, client_tasks.cpp what its tasks do,
// client_ranks.cpp their priorities and pools, and client_kept.cpp their kept locks and values.
#pragma once

#include <memory>
#include <set>
#include <vector>

#include "tests/sim/history/history.hpp"
#include "tests/sim/simulator/agent.hpp"
#include "tests/sim/simulator/client_core.hpp"
#include "tests/sim/simulator/clocks.hpp"
#include "tests/sim/simulator/network.hpp"
#include "tests/sim/simulator/oracle.hpp"

namespace driftlock::sim {

struct ClientPlan {
  std::uint32_t index = 0;
  client::SessionOptions session;
  std::vector<Endpoint> servers{node_endpoint(0)};
  std::string core;  // the command of a PipedCore; empty: the library's core
  bool has_agent = false;
  Nanoseconds hold_max_ns = 0;
  bool synchronized = false;
  Nanoseconds half_width_ns = kMillisecond;  // of a synchronized clock
  Nanoseconds think_ns = 30 * kMillisecond;  // mean between two operations of a task
  Nanoseconds hold_ns = 20 * kMillisecond;
  std::uint32_t tasks = 2;
  double groups = 0.1;    // chance that a task asks for several locks at once
  double converts = 0.2;  // ... that a look at a lock becomes a conversion
  double keeps = 0;       // ... that a task does something with a kept lock or a value
  bool ranks = false;
  bool node_clock_is_set = false;  // in this run: then it may be found stepped
  // The check of availability, if not 0. Each task has a lock to itself: every second task keeps
  // it, and the others take it again and again, and must get it within this time.
  Nanoseconds wait_max_ns = 0;
  std::uint32_t first_key = 0;
  std::uint32_t own_keys = 1;
  bool keeps_all = false;  // in every task, and other clients want the same locks
  bool is_healthy = true;  // false: its own path to a node fails, so it may lose locks or wait
};

class SimClient {
 public:
  SimClient(Events& events, Network& network, Oracle& oracle, check::History& history,
            const ClientPlan& plan, Random random);

  void start();
  [[nodiscard]] bool down() const { return core_ == nullptr; }
  void receive(Packet packet);

  // Faults.
  void crash();
  void pause(Nanoseconds until_ns);
  void set_offset(Nanoseconds offset_ns) { offset_ns_ = offset_ns; }
  void step(Nanoseconds by_ns) { offset_ns_ += by_ns; }
  // -1 to 1: as slow or as fast as its drift bound allows.
  void set_drift(double part);
  void walk(Random& random, bool on);

  // The end of a run: no new work; one last operation that must succeed; goodbye.
  void finish_work();
  void probe();
  void close();
  void close_session();  // and opens another
  void forget();         // what it still believes is written down, and over
  [[nodiscard]] bool settled() const;
  // True if no task holds the token, and the core has nothing left to do.
  [[nodiscard]] bool has_forgotten(std::uint64_t token) const;
  [[nodiscard]] bool probed() const { return probed_; }
  [[nodiscard]] bool closed() const { return core_ == nullptr || core_->is_closed(); }
  [[nodiscard]] std::uint64_t sessions_lost() const { return sessions_lost_; }
  [[nodiscard]] std::uint64_t split_groups() const { return split_groups_; }
  [[nodiscard]] std::string describe() const;

 private:
  enum class Doing : std::uint8_t {
    kThinking,
    kAcquiring,
    kHolding,
    kConverting,
    kStoring,
    kReleasing
  };
  struct Task {
    Doing doing = Doing::kThinking;
    client::OperationId id = 0;
    std::uint64_t turn = 0;  // a plan of an earlier turn is void
    client::Operation operation;
    std::vector<Hold*> holds;  // of a group several, released one by one
    Nanoseconds called_ns = 0;
    std::vector<std::uint64_t> recorded;    // what is under way, by its numbers in the history
    std::uint64_t named_token = 0;          // by what it has asked last
    bool was_overlong = false;              // the hold that is released
    bool fenced = false;                    // and is released: another may have taken that over
    std::vector<client::GroupMember> rest;  // of a group over several nodes; the next one is last
    KeptPromise subject;                    // while storing; without a secret: its own hold
    std::uint64_t argument = 0;             // while storing
  };

  [[nodiscard]] client::LocalTime read();
  [[nodiscard]] Nanoseconds local_ns() const { return counter_.at(events_.now_ns()); }
  void hear(const client::Event& event);
  void pump();
  void plan_wake();
  void complete(const client::Completion& completion);
  void begin_task(std::size_t index);
  void act(std::size_t index);
  void settle(std::size_t index, const client::Completion& completion);
  void plan_act(std::size_t index, Nanoseconds delay_ns);
  void acquire(Task& task, std::size_t index);
  void granted(Task& task, const client::Completion& completion);
  void hold(Task& task, const client::GroupMember& member, std::uint64_t token,
            const std::shared_ptr<client::LockView>& lock);
  void look(std::size_t index);
  void acquire_own(Task& task, std::size_t index);
  void look_at_own(Task& task, std::size_t index);
  void check_wait(const Task& task, const client::Completion& completion);
  [[nodiscard]] bool may_convert(const Task& task) const;
  void convert(Task& task, std::size_t index);
  void converted(Task& task, std::size_t index, const client::Completion& completion);
  [[nodiscard]] bool store_own(Task& task);
  [[nodiscard]] bool use_handle(Task& task);
  void ask_store(Task& task, wire::Op op);
  void stored(std::size_t index, const client::Completion& completion);
  void check_stored(const Task& task, const client::Completion& completion);
  void split_group(Task& task);
  void take_next_of_group(Task& task);
  void release(Task& task);
  void drop(Task& task);
  void drop(Hold& hold);
  void submit(Task& task, const client::Operation& operation);
  void record(Task& task, const client::Operation& operation, Nanoseconds called_ns);
  void record_answer(Task& task, const client::Completion& completion);
  [[nodiscard]] client::Operation choose();
  void draw_rank(client::Operation& acquire);
  // The items that it accepts, or else the locks that it names.
  [[nodiscard]] std::vector<client::GroupMember> locks_of(const client::Operation& operation) const;
  [[nodiscard]] client::Operation choose_group(std::uint32_t count);
  [[nodiscard]] client::Operation operation_on(std::uint32_t key) const;
  void trace(const std::string& line) const;

  Events& events_;
  Network& network_;
  Oracle& oracle_;
  check::History& history_;
  ClientPlan plan_;
  Random random_;
  RateClock counter_;
  SimAgent agent_{events_, network_, plan_.index};
  std::unique_ptr<ClientCore> core_;
  std::uint64_t life_ = 0;
  std::vector<Task> tasks_;
  std::set<std::uint64_t> stored_tokens_;  // of holds that may be kept or have a value
  std::vector<Packet> socket_;             // arrived while it was stopped
  std::vector<std::function<void()>> missed_;
  Nanoseconds paused_until_ns_ = kLongAgo;
  Nanoseconds wake_ns_ = kNever;
  std::uint32_t wakes_in_vain_ = 0;
  Nanoseconds offset_ns_ = 0;
  Nanoseconds error_ns_ = 0;  // of a synchronized clock
  Nanoseconds error_until_ns_ = kLongAgo;
  double drift_ = 0;
  bool walking_ = false;
  bool working_ = true;
  bool probing_ = false;
  bool probed_ = false;
  bool closing_ = false;
  Nanoseconds reopened_ns_ = kLongAgo;  // after close_session(); kNever until then
  std::uint64_t sessions_lost_ = 0;
  std::uint64_t split_groups_ = 0;  // that it got
};

}  // namespace driftlock::sim
