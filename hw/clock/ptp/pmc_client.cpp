#include "hw/clock/ptp/pmc_client.hpp"

#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <ctime>

#include "hw/os/monotonic_time.hpp"
#include "hw/os/unix_address.hpp"

namespace driftlock {
namespace {

// One name per client in this process, where a service may write (systemd.exec(5),
// RuntimeDirectory=).
std::string client_path() {
  static std::atomic<unsigned> count{0};
  const char* own = std::getenv("RUNTIME_DIRECTORY");
  const std::string folder = own != nullptr && *own == '/' ? own : "/var/run";
  return folder.substr(0, folder.find(':')) + "/driftlock-pmc." + std::to_string(getpid()) + "." +
         std::to_string(count++);
}

Error failed(const std::string& what, const std::string& path) {
  return Error{what + " " + path + ": " + std::strerror(errno)};
}

// False if the deadline has passed already.
bool wait_for(int socket, short event, Nanoseconds deadline_ns) {
  const Nanoseconds left_ns = deadline_ns - monotonic_ns();
  if (left_ns <= 0) return false;
  pollfd waiting{socket, event, 0};
  poll(&waiting, 1, static_cast<int>(left_ns / kMillisecond) + 1);
  return true;
}

// Every profile that the options leave open, those in use first: IEEE 1588's default, ITU-T's
// telecom profiles (G.8275.1: 24 to 43, G.8275.2: 44 to 63), IEEE 802.1AS and its users.
std::vector<PtpProfile> possible_profiles(const PmcOptions& options) {
  constexpr int kDomains = 256;
  constexpr std::array<std::uint8_t, 6> kUsual{0, 24, 44, 127, 1, 4};
  std::vector<std::uint8_t> domains(kUsual.begin(), kUsual.end());
  for (int each = 0; each < kDomains; ++each) {
    const auto domain = static_cast<std::uint8_t>(each);
    if (std::find(kUsual.begin(), kUsual.end(), domain) == kUsual.end()) domains.push_back(domain);
  }
  if (options.domain) domains = {*options.domain};
  std::vector<std::uint8_t> transports{0, 1};
  if (options.transport_specific) transports = {*options.transport_specific};
  std::vector<PtpProfile> all;
  for (const std::uint8_t domain : domains) {
    for (const std::uint8_t transport : transports) all.push_back({domain, transport});
  }
  return all;
}

}  // namespace

std::vector<std::string> ptp4l_socket_paths(const std::string& path) {
  std::vector<std::string> paths{path, path + "ro"};
  if (path == "/var/run/ptp4l" || path == "/run/ptp4l") {
    paths.emplace_back("/var/run/ptp/ptp4l");
    paths.emplace_back("/var/run/ptp/ptp4lro");
  }
  return paths;
}

PmcClient::PmcClient(PmcOptions options)
    : options_(std::move(options)),
      own_path_(client_path()),
      possible_(possible_profiles(options_)) {
  if (possible_.size() == 1) profile_ = possible_.front();
}

PmcClient::~PmcClient() {
  disconnect();
}

void PmcClient::disconnect() {
  if (socket_ < 0) return;
  close(socket_);
  unlink(own_path_.c_str());
  socket_ = -1;
}

// Reports the error of the configured path; the other paths are only fallbacks.
Status PmcClient::connect() {
  if (socket_ >= 0) return done();
  Status first = done();
  for (const std::string& path : ptp4l_socket_paths(options_.socket_path)) {
    Status connected = connect_to(path);
    if (connected.ok()) return connected;
    if (first.ok()) first = connected;
  }
  return first;
}

// ptp4l answers to the sender's address, so the client's socket has a name as well.
Status PmcClient::connect_to(const std::string& path) {
  sockaddr_un own{};
  sockaddr_un server{};
  if (!fill_address(own, own_path_) || !fill_address(server, path)) {
    return Error{"ptp4l's socket path is empty or too long: " + path};
  }
  if (access(path.c_str(), F_OK) != 0) return failed("ptp4l does not listen at", path);
  socket_ = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (socket_ < 0) return failed("cannot open a socket for", path);
  unlink(own_path_.c_str());
  if (bind(socket_, reinterpret_cast<const sockaddr*>(&own), sizeof(own)) < 0) {
    const Error error = failed("cannot bind", own_path_);
    disconnect();
    return error;
  }
  // For a ptp4l of the same group that may not write everywhere, as our unit starts it.
  chmod(own_path_.c_str(), 0660);
  if (::connect(socket_, reinterpret_cast<const sockaddr*>(&server), sizeof(server)) < 0) {
    const Error error = failed("ptp4l does not listen at", path);
    disconnect();
    return error;
  }
  server_path_ = path;
  return done();
}

std::optional<PtpProfile> PmcClient::heard_profile(Nanoseconds wait_until_ns) {
  std::array<std::uint8_t, 1500> answer{};
  while (true) {
    const ssize_t size = recv(socket_, answer.data(), answer.size(), 0);
    if (size > 0) {
      const auto profile = profile_of({answer.data(), static_cast<std::size_t>(size)});
      if (profile) return profile;
      continue;
    }
    if (!wait_for(socket_, POLLIN, wait_until_ns)) return std::nullopt;
  }
}

// ptp4l is silent about a message with another profile than its own, so a question of each kind is
// sent, some at a time. An answer carries the profile.
Status PmcClient::find_profile(Nanoseconds deadline_ns) {
  constexpr std::size_t kAtOnce = 64;
  constexpr std::size_t kBeforeLooking = 8;  // no more than a socket's queue may hold
  for (std::size_t i = 0; i < std::min(kAtOnce, possible_.size()); ++i) {
    const auto request = pmc_get(PmcId::kDefaultDataSet, ++sequence_, possible_[tried_]);
    tried_ = (tried_ + 1) % possible_.size();
    if (send(socket_, request.data(), request.size(), 0) < 0 && errno != EAGAIN) {
      return failed("ptp4l does not listen at", server_path_);
    }
    if ((i + 1) % kBeforeLooking != 0) continue;
    profile_ = heard_profile(std::min(deadline_ns, monotonic_ns() + kMillisecond));
    if (profile_) return done();
    if (monotonic_ns() >= deadline_ns) break;
  }
  profile_ = heard_profile(deadline_ns);
  if (profile_) return done();
  return Error{"ptp4l at " + server_path_ + " does not answer in any PTP domain tried so far"};
}

// Every port answers, and the relevant one may be the last.
Status PmcClient::get(PmcId id, Ptp4lState& state, Nanoseconds deadline_ns) {
  const std::uint16_t sequence = ++sequence_;
  const auto request = pmc_get(id, sequence, *profile_);
  const auto silent = [this] { return Error{"ptp4l at " + server_path_ + " does not answer"}; };
  // ptp4l's queue may still be full of find_profile()'s questions.
  while (send(socket_, request.data(), request.size(), 0) < 0) {
    if (errno != EAGAIN) return failed("ptp4l does not listen at", server_path_);
    if (!wait_for(socket_, POLLOUT, deadline_ns)) return silent();
  }
  std::array<std::uint8_t, 1500> answer{};
  while (true) {
    if (!wait_for(socket_, POLLIN, deadline_ns)) return silent();
    const ssize_t size = recv(socket_, answer.data(), answer.size(), 0);
    if (size > 0 &&
        apply_pmc_answer({answer.data(), static_cast<std::size_t>(size)}, sequence, state) &&
        (id != PmcId::kPortDataSet || state.ports_heard >= state.ports)) {
      return done();
    }
    const bool may_refuse = id == PmcId::kPortPropertiesNp || id == PmcId::kPortHwclockNp;
    if (size > 0 && may_refuse &&
        is_pmc_refusal({answer.data(), static_cast<std::size_t>(size)}, sequence)) {
      return done();
    }
    if (size < 0 && errno != EAGAIN && errno != EINTR) {
      return failed("lost ptp4l at", server_path_);
    }
  }
}

// A restarted ptp4l has a new socket under the old name, and maybe another domain: after any
// failure connect again, after some of them look for its profile again.
Result<Ptp4lState> PmcClient::ask(Nanoseconds timeout_ns) {
  constexpr int kPatience = 10;
  const Nanoseconds deadline_ns = monotonic_ns() + timeout_ns;
  const Status connected = connect();
  if (!connected.ok()) return connected.error();
  if (!profile_) {
    const Status found = find_profile(deadline_ns);
    if (!found.ok()) {
      disconnect();
      return found.error();
    }
  }
  Ptp4lState state;
  for (const PmcId id :
       {PmcId::kDefaultDataSet, PmcId::kPortDataSet, PmcId::kCurrentDataSet, PmcId::kParentDataSet,
        PmcId::kTimePropertiesDataSet, PmcId::kTimeStatusNp}) {
    const Status got = get(id, state, deadline_ns);
    if (!got.ok()) {
      disconnect();
      if (possible_.size() > 1 && ++unanswered_ >= kPatience) {
        profile_.reset();
        unanswered_ = 0;
        tried_ = 0;  // the usual ones first
      }
      return got.error();
    }
  }
  unanswered_ = 0;
  return state;
}

Status PmcClient::ask_which_clock(Ptp4lState& state, Nanoseconds timeout_ns) {
  const Nanoseconds deadline_ns = monotonic_ns() + timeout_ns;
  Status told = get(PmcId::kPortPropertiesNp, state, deadline_ns);
  if (!told.ok() || state.software_stamps.value_or(true)) return told;
  return get(PmcId::kPortHwclockNp, state, deadline_ns);
}

}  // namespace driftlock
