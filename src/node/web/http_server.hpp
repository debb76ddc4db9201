// HttpServer: answers GET requests, by libmicrohttpd, in a few threads of its own. An idle
// connection takes no thread, and where there are too many the idlest is closed: whatever others
// do, a scrape is answered, and the node's descriptors stay its own.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <string>

#include "hw/os/socket_address.hpp"

struct MHD_Connection;
struct MHD_Daemon;

namespace driftlock {

class HttpServer {
 public:
  struct Request {
    std::string path;
    MHD_Connection* connection = nullptr;
    // Empty where there is none.
    [[nodiscard]] std::string header(const char* name) const;
    [[nodiscard]] std::string parameter(const char* name) const;
  };
  struct Answer {
    std::string body;
    std::string content_type = "text/plain; charset=utf-8";
    unsigned status = 200;
  };
  using Handler = std::function<Answer(const Request&)>;

  // Null where the address cannot be had.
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
