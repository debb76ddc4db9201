// ServerNames: the nodes that a client was told of, and the addresses that their names have. Any
// thread. A name server may take longer than a lease, so only the first resolving is waited for.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "hw/os/socket_address.hpp"

namespace driftlock {

class ServerNames {
 public:
  // HOST or HOST:PORT, an IPv6 address in brackets if a port follows; or several with commas
  // between. An Error if the text is wrong, or no name has an address.
  [[nodiscard]] static Result<ServerNames> resolve(const std::string& servers);

  // In the order of the names; for each name, IPv4 first.
  [[nodiscard]] std::vector<SocketAddress> addresses() const;
  // Resolves the names in the background. A name that fails keeps its addresses.
  void resolve_again();

 private:
  struct State;
  explicit ServerNames(std::shared_ptr<State> state) : state_(std::move(state)) {}
  std::shared_ptr<State> state_;  // the resolving thread may outlive this
};

// Checks the syntax and port numbers of a server list.
[[nodiscard]] Status check_servers(const std::string& servers);
// Whether two lists have a name or an address in common, with the same port.
[[nodiscard]] bool share_a_server(const std::string& servers, const std::string& others);

}  // namespace driftlock
