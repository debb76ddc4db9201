// GrpcConnection: as much of gRPC as a benchmark needs, over HTTP/2 by libnghttp2: calls with one
// message each way, any number under way in one connection.
#pragma once

#include <nghttp2/nghttp2.h>

#include <cstdint>
#include <string>
#include <vector>

namespace driftlock::bench {

struct GrpcCall {
  std::string path;     // "/etcdserverpb.KV/Txn"
  std::string message;  // protocol buffers
  std::string answer;   // empty if the call failed
  std::string error;    // the reason for a failure
  std::size_t sent = 0;
};

class GrpcConnection {
 public:
  explicit GrpcConnection(std::uint16_t tcp_port);  // on loopback
  ~GrpcConnection();
  GrpcConnection(const GrpcConnection&) = delete;
  GrpcConnection& operator=(const GrpcConnection&) = delete;

  // The caller owns `call`, and must not move it until wait() has returned it.
  void start(GrpcCall& call);
  // Sends what was started and sleeps until something has been answered; at once if nothing is
  // under way.
  [[nodiscard]] std::vector<GrpcCall*> wait();

 private:
  void send_all();

  int socket_ = -1;
  std::string authority_;
  nghttp2_session* session_ = nullptr;
  std::vector<GrpcCall*> answered_;
  std::size_t under_way_ = 0;
};

}  // namespace driftlock::bench
