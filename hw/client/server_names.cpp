#include "hw/client/server_names.hpp"

#include <netdb.h>

#include <algorithm>
#include <atomic>
#include <charconv>
#include <mutex>
#include <system_error>
#include <thread>

#include "src/base/text_lists.hpp"
#include "src/wire/wire.hpp"

namespace driftlock {
namespace {

struct ServerName {
  std::string host;
  std::uint16_t port = wire::kDefaultPort;
  std::vector<SocketAddress> addresses{};
};

Result<ServerName> parse_server(const std::string& server) {
  if (SocketAddress::parse(server)) return ServerName{server};
  const std::size_t colon = server.rfind(':');
  ServerName name{server.substr(0, colon)};
  const std::string wrong = "server \"" + server + "\" is not HOST:PORT";
  if (name.host.empty()) return Error{wrong};
  if (server.find("://") != std::string::npos)
    return Error{wrong + ": leave out the scheme; clients use UDP, by default at port 4780"};
  if (name.host.find_first_of(":[]") != std::string::npos &&
      !(name.host.starts_with('[') && SocketAddress::parse(name.host))) {
    return Error{wrong + ": an IPv6 address is written as in [2001:db8::7]:4780"};
  }
  if (colon == std::string::npos) return name;
  const char* const end = server.data() + server.size();
  const auto read = std::from_chars(server.data() + colon + 1, end, name.port);
  if (read.ptr == end && read.ec == std::errc() && name.port != 0) return name;
  return Error{wrong + ": a port is 1 to 65535"};
}

Result<std::vector<SocketAddress>> look_up(const ServerName& name) {
  if (const auto literal = SocketAddress::parse(name.host))
    return std::vector{literal->with_port(name.port)};
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_DGRAM;
  addrinfo* found = nullptr;
  if (const int refused = getaddrinfo(name.host.c_str(), nullptr, &wanted, &found); refused != 0) {
    return Error{"server \"" + name.host + "\" has no address: " + gai_strerror(refused) +
                 ". Correct the name in DRIFTLOCK_SERVER or in client.toml"};
  }
  std::vector<SocketAddress> addresses;
  for (const int family : {AF_INET, AF_INET6}) {
    for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
      if (each->ai_family != family) continue;
      addresses.push_back(SocketAddress(*each->ai_addr).with_port(name.port));
    }
  }
  freeaddrinfo(found);
  return addresses;
}

}  // namespace

struct ServerNames::State {
  std::mutex mutex;  // guards the names' addresses
  std::vector<ServerName> names;
  std::atomic<bool> resolving{false};

  // Returns the last error of any name.
  Status look_up_all() {
    Status status = done();
    for (ServerName& name : names) {
      Result<std::vector<SocketAddress>> found = look_up(name);
      const std::lock_guard held(mutex);
      if (!found.ok()) {
        status = found.error();
      } else if (!std::ranges::is_permutation(*found, name.addresses, {}, &SocketAddress::endpoint,
                                              &SocketAddress::endpoint)) {
        name.addresses = *found;  // else their order stays, so that each gets its turn
      }
    }
    return status;
  }
};

Result<ServerNames> ServerNames::resolve(const std::string& servers) {
  ServerNames all(std::make_shared<State>());
  for (const std::string& server : split(servers, ',')) {
    const Result<ServerName> name = parse_server(server);
    if (!name.ok()) return name.error();
    all.state_->names.push_back(name.value());
  }
  const Status found = all.state_->look_up_all();
  if (!found.ok() && all.addresses().empty()) return found.error();
  return all;
}

std::vector<SocketAddress> ServerNames::addresses() const {
  const std::lock_guard held(state_->mutex);
  std::vector<SocketAddress> all;
  for (const ServerName& name : state_->names) {
    for (const SocketAddress& each : name.addresses) {
      if (std::ranges::count(all, each.endpoint(), &SocketAddress::endpoint) == 0)
        all.push_back(each);
    }
  }
  return all;
}

void ServerNames::resolve_again() {
  const auto is_literal = [](const ServerName& name) {
    return SocketAddress::parse(name.host).has_value();
  };
  if (std::ranges::all_of(state_->names, is_literal) || state_->resolving.exchange(true)) return;
  try {
    std::thread([state = state_] {
      static_cast<void>(state->look_up_all());
      state->resolving = false;
    }).detach();
  } catch (const std::system_error&) {  // no thread available; retry at the next silence
    state_->resolving = false;
  }
}

Status check_servers(const std::string& servers) {
  for (const std::string& server : split(servers, ',')) {
    if (const Result<ServerName> name = parse_server(server); !name.ok()) return name.error();
  }
  return done();
}

bool share_a_server(const std::string& servers, const std::string& others) {
  const auto spellings = [](const std::string& list) {
    std::vector<std::pair<std::string, std::uint16_t>> all;
    for (const std::string& server : split(list, ',')) {
      const Result<ServerName> name = parse_server(server);
      if (!name.ok()) continue;
      all.emplace_back(name->host, name->port);
      const Result<std::vector<SocketAddress>> found = look_up(name.value());
      if (!found.ok()) continue;
      for (const SocketAddress& each : found.value()) all.emplace_back(each.text(), name->port);
    }
    return all;
  };
  const auto own = spellings(servers);
  return std::ranges::find_first_of(own, spellings(others)) != own.end();
}

}  // namespace driftlock
