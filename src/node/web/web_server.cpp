#include "src/node/web/web_server.hpp"

#include <prometheus/text_serializer.h>

#include <charconv>

#include "hw/http/http_server.hpp"
#include "src/node/admin/health.hpp"
#include "src/node/web/metrics.hpp"
#include "src/node/web/page_files.hpp"
#include "src/node/web/status_page.hpp"

namespace driftlock {
namespace {

// A proxy may serve all of it under a path of its own, and pass that on or take it away. Where it
// says which it is, the page's links are made from that; what is no plain path is left out.
std::string with_base(std::string_view page, const std::string& prefix) {
  constexpr std::string_view kAllowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/-_.~";
  std::string all(page);
  const bool plain = prefix.starts_with('/') && !prefix.starts_with("//") &&
                     prefix.find_first_not_of(kAllowed) == std::string::npos;
  const std::size_t head = all.find("<head>");
  if (!plain || head == std::string::npos) return all;
  const std::string base = prefix.ends_with('/') ? prefix : prefix + "/";
  return all.insert(head + 6, "\n<base href=\"" + base + "\">");
}

// The page's file that a path ends with, whatever it begins with.
const PageFile* file_at(const std::string& path) {
  if (path.ends_with('/')) return find_page_file("/");
  const std::size_t at = path.rfind("/page/");
  return find_page_file(at == std::string::npos ? path : path.substr(at));
}

std::int64_t number_of(const HttpServer::Request& request, const char* name) {
  const std::string text = request.parameter(name);
  std::int64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

}  // namespace

struct WebServer::Server {
  explicit Server(const NodeView& view) : node(view), page(view) {}

  HttpServer::Answer answer(bool shows_names, const HttpServer::Request& request) {
    const std::string& path = request.path;
    if (path.ends_with("/livez") || path.ends_with("/healthz")) return {"alive\n"};
    if (path.ends_with("/readyz")) {
      const Problems problems = judge_health(node);
      const Problem* trouble = why_not_ready(problems);
      if (trouble == nullptr) return {"ready\n"};
      return {.body = "not ready: " + trouble->text + "\nremedy: " + trouble->remedy + "\n",
              .status = 503};
    }
    if (path.ends_with("/api/search")) {
      if (!shows_names)
        return {R"({"error":")" + std::string(kNamesAreHidden) + R"("})", "application/json"};
      std::string found = page.search_json({request.parameter("q"), request.parameter("lock"),
                                            request.parameter("namespace"),
                                            number_of(request, "from"), number_of(request, "to")});
      if (found.empty()) return {.body = "too many searches at once\n", .status = 429};
      return {std::move(found), "application/json"};
    }
    if (path.ends_with("/metrics")) {
      return {prometheus::TextSerializer().Serialize(collect_metrics(node)),
              "text/plain; version=0.0.4; charset=utf-8"};
    }
    if (path.ends_with("/api/state")) return {page.state_json(shows_names), "application/json"};
    if (path.ends_with("/api/history"))
      return {page.history_json(number_of(request, "since")), "application/json"};
    const PageFile* file = file_at(path);
    if (file == nullptr) {
      return {.body =
                  "not here: there are /, /livez, /readyz, /metrics, /api/state, /api/history, "
                  "/api/search\n",
              .status = 404};
    }
    return {file->path == "/" ? with_base(file->bytes, request.forwarded_prefix)
                              : std::string(file->bytes),
            std::string(file->content_type)};
  }

  const NodeView node;
  StatusPage page;
  std::unique_ptr<HttpServer> http;
};

WebServer::WebServer(std::unique_ptr<Server> server, std::string metrics_url)
    : server_(std::move(server)), metrics_url_(std::move(metrics_url)) {}

WebServer::~WebServer() = default;

void WebServer::turn() {
  server_->page.turn();
}

admin::Page WebServer::answer_operator(const admin::PageQuestion& question) {
  HttpServer::Answer answer =
      server_->answer(true, {.path = question.path, .parameters = question.parameters});
  return {answer.status, std::move(answer.content_type), std::move(answer.body)};
}

Result<std::unique_ptr<WebServer>> WebServer::serve(const std::string& address,
                                                    const NodeView& view) {
  auto server = std::make_unique<Server>(view);
  if (address.empty()) return std::unique_ptr<WebServer>(new WebServer(std::move(server), ""));
  HostPort where;
  DRIFTLOCK_ASSERT(parse_host_port(address, where));  // the table saw to it
  server->http = HttpServer::listen(
      parse_addresses(where.host).front().with_port(where.port),
      std::bind_front(&Server::answer, server.get(), view.options.metrics.show_locks));
  if (!server->http) {
    return Error{"metrics.address: cannot serve on " + address + " (is another program there?)"};
  }
  const std::string url = "http://" + address.substr(0, address.rfind(':') + 1) +
                          std::to_string(server->http->port()) + "/metrics";
  return std::unique_ptr<WebServer>(new WebServer(std::move(server), url));
}

}  // namespace driftlock
