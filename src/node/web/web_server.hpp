// WebServer: what the node shows over HTTP, read only: /metrics for Prometheus; / a status page for
// people, with what it needs under /page/ and its figures under /api/. It has a few threads. The
// lock table is scanned only on demand, and at a bounded rate.
#pragma once

#include <memory>
#include <string>

#include "src/base/result.hpp"
#include "src/node/node_view.hpp"

namespace driftlock {

class WebServer {
 public:
  // Serves from the moment it returns until it is destroyed. `address`: host:port, port 0 is any;
  // if it is empty, only operators are answered.
  [[nodiscard]] static Result<std::unique_ptr<WebServer>> serve(const std::string& address,
                                                                const NodeView& view);
  ~WebServer();
  WebServer(const WebServer&) = delete;
  WebServer& operator=(const WebServer&) = delete;

  // Samples the figures for the page's plots. Call it several times a second.
  void turn();
  // The admin command `page`: what a GET of `path` with `parameters` gives, with all names.
  [[nodiscard]] admin::Page answer_operator(const admin::PageQuestion& question);
  // Empty without an address.
  [[nodiscard]] const std::string& metrics_url() const { return metrics_url_; }

 private:
  struct Server;
  WebServer(std::unique_ptr<Server> server, std::string metrics_url);

  std::unique_ptr<Server> server_;
  std::string metrics_url_;
};

}  // namespace driftlock
