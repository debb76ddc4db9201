#include "src/command/run/readiness.hpp"

#include <fcntl.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <filesystem>

#include "hw/os/errno_error.hpp"

namespace driftlock::cli {
namespace {

// See sd_notify(3). Loading libsystemd would delay the start of every command.
Status notify_service_manager() {
  const char* const named = std::getenv("NOTIFY_SOCKET");
  const std::string_view path = named == nullptr ? "" : named;
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  if (path.empty()) return Error{"NOTIFY_SOCKET is not set; the unit needs Type=notify"};
  const std::size_t length = path.copy(address.sun_path, sizeof(address.sun_path));
  if (path.front() == '@') address.sun_path[0] = '\0';
  const Descriptor link(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  constexpr std::string_view kReady = "READY=1";
  const ssize_t sent = sendto(link.get(), kReady.data(), kReady.size(), MSG_DONTWAIT,
                              reinterpret_cast<const sockaddr*>(&address),
                              static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + length));
  return sent < 0 ? errno_error("NOTIFY_SOCKET") : done();
}

}  // namespace

Readiness::Readiness(const HoldSettings& settings) : settings_(settings) {
  if (settings.notifies || !settings.ready_file.empty())
    announced_ = Descriptor(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  withdraw();
}

void Readiness::announce() const {
  if (announced_.is_open() && eventfd_write(announced_.get(), 1) == 0) kill(getppid(), SIGCHLD);
}

void Readiness::publish(const Report& report) const {
  eventfd_t count = 0;
  if (!announced_.is_open() || eventfd_read(announced_.get(), &count) != 0) return;
  if (const Status told = settings_.notifies ? notify_service_manager() : done(); !told.ok())
    report.note("--notify: " + told.error().message);
  if (settings_.ready_file.empty()) return;
  const Descriptor file(open(settings_.ready_file.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0644));
  if (!file.is_open()) report.note("--ready-file: " + errno_error(settings_.ready_file).message);
}

// A file with contents is not ours.
void Readiness::withdraw() const {
  std::error_code absent;
  if (!settings_.ready_file.empty() &&
      std::filesystem::file_size(settings_.ready_file, absent) == 0)
    unlink(settings_.ready_file.c_str());
}

}  // namespace driftlock::cli
