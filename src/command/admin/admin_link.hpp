// AdminLink: a connection to a node's admin socket, or to its admin.address. Every call waits for
// the settings' timeout at most.
#pragma once

#include <memory>
#include <string>

#include "hw/os/descriptor.hpp"
#include "hw/tls/tls_link.hpp"
#include "src/command/settings.hpp"

namespace driftlock::cli {

// Settings::admin begins with this if it lists nodes instead of naming a socket.
inline constexpr std::string_view kRemoteAdmin = "tls://";

// Whether no setting names an admin socket, and the user can open none of the package's.
[[nodiscard]] bool lacks_admin(const Settings& settings);

class AdminLink {
 public:
  // Of several nodes it takes the first that accepts the key.
  [[nodiscard]] Status open(const Settings& settings);
  // After an Error of open(): the exit code for it.
  [[nodiscard]] int exit_code() const { return exit_code_; }
  // Sends one line, and returns the answer's line.
  [[nodiscard]] Result<std::string> exchange(const std::string& line);

 private:
  [[nodiscard]] Status open_socket(const std::string& path, Nanoseconds timeout_ns);
  [[nodiscard]] Status open_remote(const Settings& settings);

  Descriptor socket_;
  std::unique_ptr<TlsLink> tls_;  // null at a UNIX socket
  int exit_code_ = kExitUnreachable;
};

}  // namespace driftlock::cli
