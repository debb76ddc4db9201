#include "src/command/run/job_sockets.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
// After the C library's headers, whose definitions these leave out.
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>

#include <span>
#include <vector>

#include "hw/os/descriptor.hpp"
#include "src/wire/wire.hpp"

namespace driftlock::cli {
namespace {

using NetlinkBytes = std::span<const std::uint8_t>;

NetlinkBytes after_item(NetlinkBytes bytes, std::size_t length) {
  return bytes.subspan(std::min<std::size_t>(NLMSG_ALIGN(length), bytes.size()));
}

// Returns the socket that has the answer; it is not open after an error.
Descriptor ask_sock_diag(std::uint16_t type, int flags, std::uint8_t family,
                         const inet_diag_sockid& id) {
  constexpr std::uint32_t kClosedHere =
      1U << TCP_FIN_WAIT1 | 1U << TCP_CLOSING | 1U << TCP_LAST_ACK;
  const struct {
    nlmsghdr header;
    inet_diag_req_v2 body;
  } request{{sizeof(request), type, static_cast<std::uint16_t>(NLM_F_REQUEST | flags), 0, 0},
            {family, IPPROTO_TCP, 0, 0, kClosedHere, id}};
  Descriptor kernel(socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG));
  if (!kernel.is_open()) return {};
  return send(kernel.get(), &request, sizeof(request), 0) > 0 ? std::move(kernel) : Descriptor();
}

std::uint64_t group_id_in(NetlinkBytes attributes) {
  while (attributes.size() >= sizeof(nlattr) + sizeof(std::uint64_t)) {
    const auto header = wire::load<nlattr>(attributes.data());
    if (header.nla_type == INET_DIAG_CGROUP_ID)
      return wire::load<std::uint64_t>(attributes.data() + sizeof(nlattr));
    attributes = after_item(attributes, std::max<std::size_t>(header.nla_len, sizeof(nlattr)));
  }
  return 0;
}

void add_unsent(std::uint8_t family, std::uint64_t group_id, std::vector<inet_diag_msg>& found) {
  constexpr std::size_t kFixedBytes = sizeof(nlmsghdr) + sizeof(inet_diag_msg);
  const Descriptor kernel = ask_sock_diag(SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, family, {});
  if (!kernel.is_open()) return;
  std::vector<std::uint8_t> buffer(32768);
  for (ssize_t size = 0;
       (size = recv(kernel.get(), buffer.data(), buffer.size(), MSG_DONTWAIT)) > 0;) {
    for (NetlinkBytes rest(buffer.data(), size); rest.size() >= kFixedBytes;) {
      const auto header = wire::load<nlmsghdr>(rest.data());
      if (header.nlmsg_type != SOCK_DIAG_BY_FAMILY || header.nlmsg_len < kFixedBytes ||
          header.nlmsg_len > rest.size())
        return;
      const auto each = wire::load<inet_diag_msg>(rest.data() + sizeof(nlmsghdr));
      // The close counts as one byte.
      if (each.idiag_wqueue > 1 &&
          group_id_in(rest.first(header.nlmsg_len).subspan(kFixedBytes)) == group_id)
        found.push_back(each);
      rest = after_item(rest, header.nlmsg_len);
    }
  }
}

// A control group's id is the inode number of its folder.
std::vector<inet_diag_msg> unsent_connections(int group) {
  std::vector<inet_diag_msg> found;
  struct stat folder {};
  if (fstat(group, &folder) != 0) return found;
  add_unsent(AF_INET, folder.st_ino, found);
  add_unsent(AF_INET6, folder.st_ino, found);
  return found;
}

}  // namespace

std::uint64_t unsent_bytes_of(int group) {
  std::uint64_t bytes = 0;
  for (const inet_diag_msg& each : unsent_connections(group)) bytes += each.idiag_wqueue - 1;
  return bytes;
}

void reset_unsent_of(int group) {
  for (const inet_diag_msg& each : unsent_connections(group))
    ask_sock_diag(SOCK_DESTROY, 0, each.idiag_family, each.id);
}

}  // namespace driftlock::cli
