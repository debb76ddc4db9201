#include "src/command/run/readiness.hpp"

#include <fcntl.h>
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
  std::array<int, 2> ends{};
  if ((settings.notifies || !settings.ready_file.empty()) &&
      pipe2(ends.data(), O_CLOEXEC | O_NONBLOCK) == 0) {
    heard_ = Descriptor(ends[0]);
    said_ = Descriptor(ends[1]);
  }
  withdraw();
}

void Readiness::announce(bool is_ready) const {
  if (said_.is_open() && is_ready_.exchange(is_ready) != is_ready &&
      write(said_.get(), &is_ready, 1) == 1)
    kill(getppid(), SIGCHLD);
}

void Readiness::test(Client& client) const {
  if (!said_.is_open() || client.local_ns() < next_test_ns_) return;
  next_test_ns_ = client.local_ns() + kSecond;
  client::Operation query;
  query.op = wire::Op::kQuery;
  query.name_lock(settings_.namespace_id, settings_.key);
  query.patience_ns = settings_.timeout_ns;
  client.start(query, [this](client::OperationId, const Result<client::Completion>& answer) {
    announce(answer.ok() && answer->verdict == client::Verdict::kAnswered);
  });
}

void Readiness::publish(const Report& report) const {
  std::optional<bool> is_ready;
  for (char said = 0; heard_.is_open() && read(heard_.get(), &said, 1) == 1;) is_ready = said != 0;
  if (!is_ready) return;
  if (!*is_ready) return withdraw();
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
