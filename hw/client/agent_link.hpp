// AgentLink: a client's connection to its host's agent. Any thread. docs/protocol.md, "Agents".
#pragma once

#include <sys/types.h>

#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "hw/os/descriptor.hpp"
#include "src/client/local_time.hpp"

namespace driftlock {

// A UDP socket for both address families, if the kernel has both.
[[nodiscard]] Descriptor socket_for_agent();
// DRIFTLOCK_AGENT, or an empty path if that is "none". Else /run/driftlock-agent/agent.sock.
[[nodiscard]] std::string agent_socket_path();
// Not open before Linux 5.3.
[[nodiscard]] Descriptor open_pidfd(pid_t process);

class AgentLink final : public client::WillKeeper {
 public:
  // If `end` is a descriptor, the client counts as dead once that is readable, and not at the end
  // of its process. The caller keeps it open.
  explicit AgentLink(int end = -1) : end_(end) {}
  ~AgentLink() override { disconnect(); }
  AgentLink(const AgentLink&) = delete;
  AgentLink& operator=(const AgentLink&) = delete;

  void leave(const Will& will) override;
  void check() override;
  void withdraw() override;
  // The agent reports the signs of this child from now on. Requires an `end`.
  void follow(pid_t child);
  // Tells the nodes that this child has ended with an error, which only its parent knows. They
  // learn from that whether their forecasts came true. The notice is sent once, and may be lost.
  void report_failure();

 private:
  [[nodiscard]] bool owns_socket() const;
  void disconnect();
  // False if there is no agent, or if it does not read.
  [[nodiscard]] bool reach_agent();
  [[nodiscard]] bool is_agent_stuck();
  void deliver();

  const std::string path_ = agent_socket_path();
  const int end_;
  std::mutex mutex_;  // guards what follows
  pid_t process_ = getpid();
  std::optional<Will> will_;
  bool is_delivered_ = false;
  bool is_withdrawn_ = false;
  Nanoseconds check_at_ns_ = 0;
  Nanoseconds all_read_at_ns_ = 0;  // when the agent was last seen to have read everything
  int socket_ = -1;
  ino_t inode_ = 0;  // of the socket
};

}  // namespace driftlock
