#include "hw/http/http_server.hpp"

#include <microhttpd.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "hw/os/lazy_library.hpp"

namespace driftlock {
namespace {

constexpr unsigned kThreads = 2;
constexpr unsigned kIdleS = 5;

constexpr const char* kSoname = "libmicrohttpd.so.12";

struct Microhttpd : LazyLibrary {
  Microhttpd() : LazyLibrary(kSoname) {}
  DRIFTLOCK_LAZY_SYMBOL(MHD_add_response_header);
  DRIFTLOCK_LAZY_SYMBOL(MHD_create_response_from_buffer);
  DRIFTLOCK_LAZY_SYMBOL(MHD_destroy_response);
  DRIFTLOCK_LAZY_SYMBOL(MHD_get_connection_info);
  DRIFTLOCK_LAZY_SYMBOL(MHD_get_connection_values);
  DRIFTLOCK_LAZY_SYMBOL(MHD_get_daemon_info);
  DRIFTLOCK_LAZY_SYMBOL(MHD_lookup_connection_value);
  DRIFTLOCK_LAZY_SYMBOL(MHD_queue_response);
  DRIFTLOCK_LAZY_SYMBOL(MHD_start_daemon);
  DRIFTLOCK_LAZY_SYMBOL(MHD_stop_daemon);
};

const Microhttpd& library() {
  static const Microhttpd kLibrary;
  return kLibrary;
}

unsigned connections_allowed() {
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  return static_cast<unsigned>(std::clamp<rlim_t>(files.rlim_cur / 8, kThreads, 128));
}

int descriptor_of(MHD_Connection* connection) {
  return library()
      .MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)
      ->connect_fd;
}

HttpServer::Request request_of(MHD_Connection* connection, const char* path) {
  const char* const prefix =
      library().MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "X-Forwarded-Prefix");
  HttpServer::Request request{path, {}, prefix != nullptr ? prefix : ""};
  const auto add = [](void* parameters, MHD_ValueKind /*kind*/, const char* name,
                      const char* value) {
    static_cast<HttpServer::Parameters*>(parameters)->emplace(name, value != nullptr ? value : "");
    return MHD_YES;
  };
  library().MHD_get_connection_values(connection, MHD_GET_ARGUMENT_KIND, add, &request.parameters);
  return request;
}

MHD_Result respond(MHD_Connection* connection, HttpServer::Answer answer) {
  MHD_Response* response = library().MHD_create_response_from_buffer(
      answer.body.size(), answer.body.data(), MHD_RESPMEM_MUST_COPY);
  if (response == nullptr) return MHD_NO;
  library().MHD_add_response_header(response, "Content-Type", answer.content_type.c_str());
  // A page loads nothing from elsewhere, and nobody frames it.
  library().MHD_add_response_header(response, "Content-Security-Policy",
                                    "default-src 'self'; frame-ancestors 'none'");
  library().MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
  library().MHD_add_response_header(response, "Referrer-Policy", "no-referrer");
  library().MHD_add_response_header(response, "Cache-Control", "no-store");
  const MHD_Result queued = library().MHD_queue_response(connection, answer.status, response);
  library().MHD_destroy_response(response);
  return queued;
}

}  // namespace

struct HttpServer::Callbacks {
  static void connection(void* user, MHD_Connection* connection, void** /*context*/,
                         MHD_ConnectionNotificationCode what) {
    HttpServer& server = *static_cast<HttpServer*>(user);
    const std::lock_guard held(server.mutex_);
    if (what == MHD_CONNECTION_NOTIFY_CLOSED) {  // the descriptor is closed after this
      server.connections_.remove(descriptor_of(connection));
      return;
    }
    server.connections_.push_back(descriptor_of(connection));
    if (server.connections_.size() <= server.connections_max_) return;
    shutdown(server.connections_.front(), SHUT_RDWR);
    server.connections_.pop_front();
  }

  // Called for the head of a request, for any body, and at its end.
  static MHD_Result request(void* user, MHD_Connection* connection, const char* path,
                            const char* method, const char* /*version*/, const char* body,
                            std::size_t* /*body_bytes*/, void** context) {
    HttpServer& server = *static_cast<HttpServer*>(user);
    if (method != std::string_view("GET") && method != std::string_view("HEAD")) {
      return respond(connection,
                     {.body = "nothing can be changed here\n", .status = MHD_HTTP_NOT_FOUND});
    }
    if (body != nullptr) return MHD_NO;
    if (std::exchange(*context, user) != nullptr)
      return respond(connection, server.handler_(request_of(connection, path)));
    const std::lock_guard held(server.mutex_);
    if (server.connections_.remove(descriptor_of(connection)) != 0)
      server.connections_.push_back(descriptor_of(connection));
    return MHD_YES;
  }
};

std::string HttpServer::Request::parameter(const char* name) const {
  const auto found = parameters.find(name);
  return found != parameters.end() ? found->second : "";
}

bool HttpServer::is_installed() {
  return LazyLibrary(kSoname).is_loaded();
}

HttpServer::HttpServer(Handler handler)
    : handler_(std::move(handler)), connections_max_(connections_allowed()) {}

HttpServer::~HttpServer() {
  if (daemon_ != nullptr) library().MHD_stop_daemon(daemon_);
}

std::unique_ptr<HttpServer> HttpServer::listen(const SocketAddress& address, Handler handler) {
  std::unique_ptr<HttpServer> server(new HttpServer(std::move(handler)));
  const unsigned flags = MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC |
                         (address.is_ipv6() ? MHD_USE_DUAL_STACK : MHD_NO_FLAG);
  // libmicrohttpd's limit leaves room for connections that are being closed.
  server->daemon_ = library().MHD_start_daemon(
      flags, 0, nullptr, nullptr, Callbacks::request, server.get(), MHD_OPTION_SOCK_ADDR,
      address.data(), MHD_OPTION_THREAD_POOL_SIZE, kThreads, MHD_OPTION_CONNECTION_LIMIT,
      2 * server->connections_max_, MHD_OPTION_CONNECTION_TIMEOUT, kIdleS,
      MHD_OPTION_NOTIFY_CONNECTION, Callbacks::connection, server.get(), MHD_OPTION_END);
  return server->daemon_ != nullptr ? std::move(server) : nullptr;
}

std::uint16_t HttpServer::port() const {
  return library().MHD_get_daemon_info(daemon_, MHD_DAEMON_INFO_BIND_PORT)->port;
}

}  // namespace driftlock
