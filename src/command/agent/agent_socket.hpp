// AgentSocket: the UNIX socket at which clients leave their wills.
#pragma once

#include <memory>
#include <string>

#include "hw/os/descriptor.hpp"
#include "src/base/result.hpp"
#include "src/wire/program_report.hpp"
#include "src/wire/witness.hpp"

namespace driftlock::cli {

class AgentSocket {
 public:
  // Fails if another agent listens there. Every user who can reach the path may connect.
  [[nodiscard]] static Result<std::unique_ptr<AgentSocket>> listen_at(const std::string& path);
  AgentSocket(std::string path, Descriptor socket)
      : path_(std::move(path)), socket_(std::move(socket)) {}
  ~AgentSocket() { unlink(path_.c_str()); }
  AgentSocket(const AgentSocket&) = delete;
  AgentSocket& operator=(const AgentSocket&) = delete;

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] int descriptor() const { return socket_.get(); }

 private:
  std::string path_;
  Descriptor socket_;
};

// One message of a client. A withdrawal has no descriptors.
struct Registration {
  Will will;
  Descriptor udp;
  Descriptor process;                   // a pidfd
  Descriptor end;                       // may be closed; see AgentLink
  std::optional<ProgramReport> report;  // if the message is that instead
};

enum class Reception : std::uint8_t { kMessage, kNothing, kClosed };
// A malformed message counts as kClosed.
[[nodiscard]] Reception receive_registration(int connection, Registration& registration);

}  // namespace driftlock::cli
