#include "src/command/admin/admin_socket.hpp"

#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

#include "src/base/printable.hpp"

namespace driftlock::cli {
namespace {

using nlohmann::json;

class AdminSocket {
 public:
  AdminSocket() : descriptor_(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)) {}
  ~AdminSocket() {
    if (descriptor_ >= 0) close(descriptor_);
  }
  AdminSocket(const AdminSocket&) = delete;
  AdminSocket& operator=(const AdminSocket&) = delete;

  Status connect_to(const std::string& path, Nanoseconds timeout_ns) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    if (path.size() >= sizeof(address.sun_path)) return Error{path + ": the path is too long"};
    std::copy(path.begin(), path.end(), address.sun_path);
    const timeval timeout{timeout_ns / kSecond, timeout_ns % kSecond / kMicrosecond};
    setsockopt(descriptor_, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
    setsockopt(descriptor_, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
    if (connect(descriptor_, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0) {
      return done();
    }
    return Error{path + ": " + std::strerror(errno) +
                 " (driftlockd's admin socket, on its own machine; --admin says where)"};
  }

  Result<json> ask(const json& question) {
    const std::string line = question.dump(-1, ' ', false, json::error_handler_t::replace) + "\n";
    if (write(descriptor_, line.data(), line.size()) != static_cast<ssize_t>(line.size())) {
      return Error{std::string("the node takes no question: ") + std::strerror(errno)};
    }
    std::string answer;
    std::array<char, 65536> buffer;
    while (answer.find('\n') == std::string::npos) {
      const ssize_t bytes = read(descriptor_, buffer.data(), buffer.size());
      if (bytes <= 0) return Error{"the node did not answer on its admin socket"};
      answer.append(buffer.data(), static_cast<std::size_t>(bytes));
    }
    json parsed = json::parse(answer, nullptr, false);
    if (parsed.is_discarded()) return Error{"the node's answer is not JSON"};
    return parsed;
  }

 private:
  int descriptor_;
};

// Who may not operate the packaged node may be allowed to watch it.
std::string socket_for_user(const std::string& admin) {
  constexpr const char* kWatch = "/run/driftlock/watch.sock";
  const bool watches =
      admin == Settings().admin && access(admin.c_str(), W_OK) != 0 && access(kWatch, W_OK) == 0;
  return watches ? kWatch : admin;
}

}  // namespace

AdminAnswer ask_admin(const Settings& settings, const json& question) {
  AdminSocket admin;
  const Status connected = admin.connect_to(socket_for_user(settings.admin), settings.timeout_ns);
  if (!connected.ok()) return {connected.error(), kExitUnreachable, "no_answer"};
  const Result<json> answer = admin.ask(question);
  if (!answer.ok()) return {answer.error(), kExitUnreachable, "no_answer"};
  if (!answer->is_object() || !answer->contains("error")) return {answer, kExitOk, ""};
  const json& why = answer->at("error");
  return {Error{why.is_string() ? why.get<std::string>() : why.dump()}, kExitRefused,
          answer->value("reason", "refused")};
}

int AdminAnswer::fail(const Report& report) const {
  return report.fail(exit_code_, reason_, answer_.error().message);
}

std::string text(const json& object, const char* name) {
  if (!object.is_object() || !object.contains(name)) return "-";
  const json& value = object[name];
  return value.is_string() ? value.get<std::string>() : value.dump();
}

std::string shown(const json& object, const char* name) {
  return printable(text(object, name));
}

std::int64_t number(const json& object, const char* name) {
  if (!object.is_object() || !object.contains(name) || !object[name].is_number()) return 0;
  return object[name].get<std::int64_t>();
}

json member(const json& object, const char* name) {
  return object.is_object() && object.contains(name) ? object[name] : json::object();
}

}  // namespace driftlock::cli
