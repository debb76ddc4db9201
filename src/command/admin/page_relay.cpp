#include "src/command/admin/page_relay.hpp"

#include <sodium.h>

#include <nlohmann/json.hpp>

#include "hw/client/key_file.hpp"
#include "hw/client/udp_transport.hpp"
#include "hw/http/http_server.hpp"
#include "src/answers/status.hpp"
#include "src/command/admin/admin_socket.hpp"
#include "src/command/signals.hpp"

namespace driftlock::cli {
namespace {

HttpServer::Answer relay_request(const Settings& settings, const std::string& root,
                                 const HttpServer::Request& request) {
  if (request.path.size() < root.size() ||
      sodium_memcmp(request.path.data(), root.data(), root.size()) != 0)
    return {.body = "open the address that the command has printed\n", .status = 404};
  const Result<admin::Page> page = ask_admin(
      settings, admin::PageQuestion{{}, request.path.substr(root.size() - 1), request.parameters});
  if (!page.ok()) return {.body = page.error().message + "\n", .status = 502};
  return {page->body, page->content_type, page->status};
}

}  // namespace

int relay_page(const Settings& settings, const Report& report) {
  if (!HttpServer::is_installed())
    return report.fail(kExitUsage, "library",
                       "--page needs libmicrohttpd.so.12, which is not installed");
  if (const auto first = ask_admin(settings, admin::PageQuestion()); !first.ok())
    return report.fail(first.error());
  Signals signals;
  const std::string root = "/" + format_key(random_seed()).substr(0, 32) + "/";
  const std::unique_ptr<HttpServer> server =
      HttpServer::listen(parse_addresses("127.0.0.1").front().with_port(0),
                         std::bind_front(relay_request, settings, root));
  if (!server) return report.fail(kExitUsage, "socket", "cannot listen on 127.0.0.1");
  const std::string url = "http://127.0.0.1:" + std::to_string(server->port()) + root;
  report.result({{"page", url}}, url);
  report.note("open that address in a browser; the page is there until Ctrl-C");
  for (;;) {
    const auto signal = signals.wait(-1);
    if (signal && ends_program(signal->number)) return kExitOk;
  }
}

}  // namespace driftlock::cli
