// HttpClient: HTTP and gRPC calls under way, by libcurl. Owned by one thread, which sleeps in
// wait(); callbacks run in wait().
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "src/base/time.hpp"

namespace driftlock {

struct TlsFiles {
  std::string authorities;  // empty: the system's
  std::string certificate;  // this client's, if the server asks for one
  std::string key;
};

struct HttpResponse {
  std::string failure;       // why there is no response; empty: there is one
  bool unconnected = false;  // so the request has certainly not arrived
  long status = 0;
  std::string body;
  std::string grpc_status;  // empty: no gRPC server has answered
  std::string grpc_message;
};

struct HttpCall {
  std::string url;
  std::string body{};  // empty: a GET
  std::vector<std::string> headers{};
  bool grpc = false;
  Nanoseconds timeout_ns = 0;  // 0: none; a stream is limited only while it connects
  // For streams: consumes what it can of the received bytes. False ends the call.
  std::function<bool(std::string&)> on_data{};
  std::function<void(const HttpResponse&)> on_end{};
};

class HttpClient {
 public:
  // Whether libcurl can be loaded. All else requires that.
  [[nodiscard]] static bool is_installed();
  explicit HttpClient(TlsFiles tls);
  ~HttpClient();
  HttpClient(const HttpClient&) = delete;
  HttpClient& operator=(const HttpClient&) = delete;

  void start(HttpCall call);
  void end_streams();  // without on_end()
  [[nodiscard]] std::size_t under_way() const { return transfers_.size(); }
  // Blocks until one of the descriptors or a call has data (true), or the timeout passes.
  bool wait(std::span<const int> descriptors, Nanoseconds timeout_ns);

 private:
  class Transfer;
  bool end_one_finished();

  TlsFiles tls_;
  void* multi_;
  std::map<void*, std::unique_ptr<Transfer>> transfers_;  // by libcurl's handle
};

}  // namespace driftlock
