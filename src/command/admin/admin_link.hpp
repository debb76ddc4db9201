// AdminLink: a connection to a node's admin socket, or to its admin.address. Every call waits for
// the settings' timeout at most.
#pragma once

#include <memory>
#include <string>

#include "hw/os/descriptor.hpp"
#include "hw/tls/tls_link.hpp"
#include "src/answers/codec.hpp"
#include "src/answers/questions.hpp"
#include "src/command/settings.hpp"

namespace driftlock::cli {

// Settings::admin begins with this if it lists nodes instead of naming a socket.
inline constexpr std::string_view kRemoteAdmin = "tls://";

// Whether no setting names an admin socket, and the user can open none of the package's.
[[nodiscard]] bool lacks_admin(const Settings& settings);

class AdminLink {
 public:
  // Of several nodes it takes the first that accepts the key. An Error is ErrorCode::kUsage or
  // kNoAnswer.
  [[nodiscard]] Status open(const Settings& settings);
  template <typename Asked>
  [[nodiscard]] Result<typename Asked::Answer> ask(const Asked& question) {
    const Result<std::string> line = exchange(line_of(question));
    if (!line.ok()) return Error{line.error().message, ErrorCode::kNoAnswer};
    return admin::read_answer<typename Asked::Answer>(line.value(), admin::Encoding::kJson);
  }
  template <typename Asked>
  [[nodiscard]] static std::string line_of(const Asked& question) {
    return admin::write_json(admin::value_of(admin::named(question))) + "\n";
  }

 private:
  // Sends one line, and returns the answer's line.
  [[nodiscard]] Result<std::string> exchange(const std::string& line);
  [[nodiscard]] Status open_socket(const std::string& path, Nanoseconds timeout_ns);
  [[nodiscard]] Status open_remote(const Settings& settings);

  Descriptor socket_;
  std::unique_ptr<TlsLink> tls_;  // null at a UNIX socket
};

}  // namespace driftlock::cli
