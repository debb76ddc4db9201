// WatchedClients: the clients that have left a will with this agent. One thread.
//
// Invariant: a client counts as dead only if its pidfd is readable and no descendant is left, or
// the descriptor that it named instead is readable, or its whole container has ended; and only if
// no withdrawal is waiting. A connection that closes says nothing.
#pragma once

#include <sys/types.h>

#include <map>
#include <set>
#include <vector>

#include "src/agent/witness.hpp"
#include "src/command/agent/agent_socket.hpp"
#include "src/command/agent/descendants.hpp"
#include "src/command/agent/host_reader.hpp"
#include "src/command/agent/notice_path.hpp"

namespace driftlock::cli {

class WatchedClients {
 public:
  using OnDeath = std::function<void(const Will&, pid_t)>;
  using OnReport = std::function<ProgramReport::Answer(pid_t watched, const ProgramReport&)>;
  WatchedClients(int listener, std::size_t clients_max, ProcessTable& processes, OnDeath on_death,
                 OnReport on_report);

  // Readable if turn() has work.
  [[nodiscard]] int descriptor() const { return poll_.get(); }
  // Takes registrations and reports deaths. Returns when to call again.
  Nanoseconds turn();
  // Starts a round of signs. report_some() is true while the round goes on; it does little at a
  // time, so that no death waits long.
  void begin_round() { cursor_ = 0; }
  bool report_some(HostReader& host, const Witness::PathOf& path_of);
  [[nodiscard]] std::uint64_t refused() const { return refused_; }

 private:
  using Number = std::uint64_t;  // of a connection; never reused
  struct WatchedClient {
    std::optional<Witness> witness;
    Descriptor connection;
    NoticePath path;
    Descriptor process;
    Descriptor end;
    Descriptor container;  // with `end`: a pidfd of the client's process 1, if that is known
    pid_t pid = 0;         // in the agent's pid namespace; 0 if it is not visible there
    std::optional<Descendants> descendants;  // without `end`, if the process is visible
    Descriptor survivor;  // a pidfd of the descendant that the report of the death waits for
    std::uint32_t rounds_unconnected = 0;

    [[nodiscard]] int sign_of_death() const { return end.is_open() ? end.get() : process.get(); }
    [[nodiscard]] Witness::Send sender() const;
    void receive() { path.receive(*witness); }
  };

  void watch(int descriptor, Number number);
  void accept_clients();
  void read_connection(Number number);
  void take_report(const Descriptor& connection, const ProgramReport& report);
  void adopt(Number number, Registration registration);
  void forget_will(Number number);
  void check_death(Number number);
  [[nodiscard]] bool may_work_on(Number number);
  void remove(Number number);

  const int listener_;
  const std::size_t clients_max_;
  ProcessTable& processes_;
  const OnDeath on_death_;
  const OnReport on_report_;
  Descriptor poll_;
  std::map<Number, WatchedClient> clients_;
  std::map<std::array<std::uint64_t, 4>, Number> by_key_;  // a client may connect again
  std::set<std::pair<Nanoseconds, Number>> dead_;          // by the time of their next notice
  std::multiset<pid_t> pids_;                              // of the clients that have a will
  Number last_number_ = 0;
  Number cursor_ = 0;
  std::uint64_t refused_ = 0;
};

}  // namespace driftlock::cli
