// HttpServer: answers GET requests, by libmicrohttpd, in a few threads of its own. An idle
// connection takes no thread, and if there are too many the idlest is closed: other peers can
// neither block a scrape nor exhaust the node's descriptors.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "hw/os/socket_address.hpp"

struct MHD_Daemon;

namespace driftlock {

class HttpServer {
 public:
  using Parameters = std::map<std::string, std::string>;
  struct Request {
    std::string path;
    Parameters parameters;
    std::string forwarded_prefix{};  // the header X-Forwarded-Prefix
    // Empty if there is none.
    [[nodiscard]] std::string parameter(const char* name) const;
  };
  struct Answer {
    std::string body;
    std::string content_type = "text/plain; charset=utf-8";
    unsigned status = 200;
  };
  using Handler = std::function<Answer(const Request&)>;

  [[nodiscard]] static bool is_installed();
  // Requires is_installed(). Null if the address cannot be bound.
  [[nodiscard]] static std::unique_ptr<HttpServer> listen(const SocketAddress& address,
                                                          Handler handler);
  ~HttpServer();
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  [[nodiscard]] std::uint16_t port() const;

 private:
  struct Callbacks;
  explicit HttpServer(Handler handler);

  const Handler handler_;
  const unsigned connections_max_;
  std::mutex mutex_;
  std::list<int> connections_;  // descriptors, the idlest first
  MHD_Daemon* daemon_ = nullptr;
};

}  // namespace driftlock
