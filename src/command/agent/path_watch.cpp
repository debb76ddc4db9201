#include "src/command/agent/path_watch.hpp"

#include <linux/rtnetlink.h>
#include <net/if.h>
#include <sys/socket.h>

#include <set>

#include "hw/os/descriptor.hpp"
#include "hw/os/socket_address.hpp"
#include "src/wire/wire.hpp"

namespace driftlock::cli {
namespace {

constexpr std::size_t kProbedInterfacesMax = 8;  // each takes 8 MB of the kernel's memory
constexpr std::size_t kProbedNodesMax = 1024;
constexpr int kUnseenRoundsMax = 30;

// The index of the interface by which datagrams to `node` leave; 0 if there is no route.
unsigned interface_towards(const Endpoint& node) {
  struct {
    nlmsghdr head;
    rtmsg route;
    rtattr destination;
    Ipv6Address address;
  } question{};
  const Ipv6Address mapped = as_ipv6(node);
  const std::uint8_t bytes = node.is_ipv6() ? 16 : 4;
  std::copy(mapped.end() - bytes, mapped.end(), question.address.begin());
  question.head.nlmsg_len = static_cast<std::uint32_t>(sizeof(question) - mapped.size() + bytes);
  question.head.nlmsg_type = RTM_GETROUTE;
  question.head.nlmsg_flags = NLM_F_REQUEST;
  question.route.rtm_family = node.is_ipv6() ? AF_INET6 : AF_INET;
  question.destination = {static_cast<std::uint16_t>(sizeof(rtattr) + bytes), RTA_DST};
  const Descriptor kernel(socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE));
  std::array<std::uint8_t, 1024> answer{};
  if (send(kernel.get(), &question, question.head.nlmsg_len, 0) < 0 ||
      recv(kernel.get(), answer.data(), answer.size(), MSG_DONTWAIT) <= 0 ||
      wire::load<nlmsghdr>(answer.data()).nlmsg_type != RTM_NEWROUTE)
    return 0;
  for (std::size_t at = sizeof(nlmsghdr) + sizeof(rtmsg);
       at + RTA_LENGTH(sizeof(unsigned)) <= answer.size();) {
    const auto field = wire::load<rtattr>(&answer[at]);
    if (field.rta_len == 0) break;
    if (field.rta_type == RTA_OIF) return wire::load<unsigned>(&answer[at + sizeof(field)]);
    at += RTA_ALIGN(field.rta_len);
  }
  return 0;
}

// Empty if the interface is gone.
std::string name_of_interface(unsigned index) {
  std::array<char, IF_NAMESIZE> name{};
  return if_indextoname(index, name.data()) != nullptr ? name.data() : "";
}

}  // namespace

PathWatch::PathWatch(const ProbeOptions& options, std::unique_ptr<Probe> chosen)
    : options_(options), follows_routes_(!chosen) {
  if (follows_routes_) return;
  const unsigned index = if_nametoindex(chosen->interface().c_str());
  probes_[index] = std::move(chosen);
}

std::vector<std::string> PathWatch::begin_round() {
  last_ = {};
  if (next_.valid()) {
    if (next_.wait_for(std::chrono::seconds(0)) == std::future_status::timeout) return {};
    last_ = next_.get();
  }
  // If the host has no thread to spare, get() does the work.
  if (!asked_.empty()) next_ = std::async(&PathWatch::read, this, std::exchange(asked_, {}));
  return last_.blind_spots;
}

PathSigns PathWatch::path_of(const Endpoint& node, std::uint64_t session_id) {
  if (session_id == 0) return {};
  const std::string address = address_text(node);
  if (asked_.size() < kProbedNodesMax) asked_[address] = node;
  const auto found = last_.paths.find({address, session_id});
  return found != last_.paths.end() ? found->second : PathSigns{};
}

Status PathWatch::watch_route_to(const Endpoint& node) {
  const unsigned index = follows_routes_ ? interface_towards(node) : 0;
  if (index == 0 || probes_.contains(index) || probes_.size() >= kProbedInterfacesMax)
    return done();
  Result<std::unique_ptr<Probe>> probe = Probe::attach(name_of_interface(index), options_);
  probes_[index] = nullptr;
  if (!probe.ok())
    return Error{"requests on " + name_of_interface(index) +
                 " are not timed: " + probe.error().message};
  probes_[index] = std::move(probe).value();
  return done();
}

PathWatch::Readings PathWatch::read(const Nodes& nodes) {
  Readings found;
  std::set<std::string> seen;
  std::erase_if(probes_, [](const auto& each) { return name_of_interface(each.first).empty(); });
  for (const auto& [index, probe] : probes_) {
    for (const ProbeClient& client : probe ? probe->read_clients() : std::vector<ProbeClient>()) {
      if (client.counts.replies == 0) continue;  // the answers may come by another interface
      const std::string& node = *seen.insert(address_text(client.node())).first;
      const ProbeCounts& counts = client.recent_counts;
      if (counts.requests + counts.losses() == 0) continue;
      found.paths[{node, client.session_id}] = {
          static_cast<std::uint32_t>(counts.requests + counts.losses()),
          static_cast<std::uint32_t>(counts.replies),
          static_cast<std::uint32_t>(client.recent.quantile_ns(0.99) / kMicrosecond)};
    }
  }
  const bool was_refused =
      std::ranges::any_of(probes_, [](const auto& each) { return !each.second; });
  for (const auto& [address, node] : nodes) {
    if (const Status watched = watch_route_to(node); !watched.ok())
      found.blind_spots.push_back(watched.error().message);
    if (was_refused || seen.contains(address) || unseen_rounds_.size() >= kProbedNodesMax ||
        ++unseen_rounds_[address] != kUnseenRoundsMax)
      continue;
    found.blind_spots.push_back("the probe sees no answer from " + address +
                                ": its clients are idle, or their datagrams pass another interface "
                                "or network namespace, or are translated");
  }
  return found;
}

}  // namespace driftlock::cli
