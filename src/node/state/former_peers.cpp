#include "src/node/state/former_peers.hpp"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstdio>
#include <fstream>
#include <future>

#include "hw/os/socket_address.hpp"
#include "src/node/state/state_file.hpp"

namespace driftlock {
namespace {

constexpr const char* kPeersFile = "peers";
constexpr const char* kVotersFile = "voters";

// Every node answers a header of a version that it does not speak, and names its service. Nothing
// if no node answers; 0 from a release that names none.
std::optional<std::uint32_t> service_at(const SocketAddress& address) {
  constexpr int kTries = 3;
  constexpr int kPatienceMs = 50;
  const Descriptor socket = udp_socket(address.family());
  if (connect(socket.get(), address.data(), address.size()) != 0) return std::nullopt;
  for (int i = 0; i < kTries; ++i) {
    wire::Header header{.version = 0};
    send(socket.get(), &header, sizeof(header), 0);
    pollfd waiting{socket.get(), POLLIN, 0};
    poll(&waiting, 1, kPatienceMs);
    if (recv(socket.get(), &header, sizeof(header), 0) > 0 && header.magic == wire::kMagic)
      return std::uint32_t{header.residence_ns};
  }
  return std::nullopt;
}

std::string cluster_of(const Options& options) {
  return options.cluster.coordinator == "etcd" ? options.cluster.name : "";
}

// FNV-1a, with the lowest bit set.
std::uint32_t service_named(const std::string& cluster) {
  std::uint32_t hash = 0x811c9dc5;
  for (const char each : cluster) hash = (hash ^ static_cast<std::uint8_t>(each)) * 0x01000193;
  return hash | 1;
}

}  // namespace

std::uint32_t service_tag(const Options& options) {
  return service_named(cluster_of(options));
}

FormerPeers::FormerPeers(const Options& options)
    : directory_(options.node.state_directory), cluster_(cluster_of(options)) {}

Status FormerPeers::check() {
  const std::string service_path = directory_ + "/" + kServiceFile;
  if (std::ifstream file(service_path); file && !(file >> service_))
    return Error{service_path + " is damaged. If cluster.etcd_endpoints is right, remove the file"};
  const std::string path = directory_ + "/" + kPeersFile;
  std::ifstream file(path);
  std::string former;
  if (!std::getline(file, former)) return done();
  std::vector<std::pair<SocketAddress, std::future<std::optional<std::uint32_t>>>> asked;
  std::uint16_t port = 0;
  for (std::string host; file >> host >> port;) {
    const std::optional<SocketAddress> address = SocketAddress::parse(host);
    if (!address) continue;
    peers_.emplace(host, port);
    const SocketAddress peer = address->with_port(port);
    asked.emplace_back(peer, std::async(std::launch::async, service_at, peer));
  }
  const auto rival = std::ranges::find_if(asked, [&](auto& each) {
    const std::optional<std::uint32_t> service = each.second.get();
    if (!service) return false;
    return cluster_.empty() ||
           (*service == 0 ? former != cluster_ : *service != service_named(cluster_));
  });
  if (rival != asked.end()) {
    return Error{"the node at " + rival->first.text() + " was in the cluster " + former +
                 " with this one and still runs, but cluster.coordinator or cluster.name now keeps "
                 "the two apart: both would grant the same locks. Correct those options, or stop "
                 "that node. If they are meant to be two services, remove " +
                 path};
  }
  if (former != cluster_) std::remove((directory_ + "/" + kVotersFile).c_str());
  return done();
}

cluster::Voters FormerPeers::voters() const {
  cluster::Voters voters;
  std::ifstream file(directory_ + "/" + kVotersFile);
  if (std::string former; !std::getline(file, former) || former != cluster_) return voters;
  cluster::NodeId id = 0;
  std::uint16_t port = 0;
  for (std::string host; file >> id >> host >> port;) {
    voters[id] = SocketAddress::parse(host).value_or(SocketAddress()).with_port(port).endpoint();
  }
  return voters;
}

void FormerPeers::record_voters(const cluster::Voters& voters) {
  std::string text = cluster_ + "\n";
  for (const auto& [id, address] : voters) {
    text += std::to_string(id) + " " + host_text(address) + " " + std::to_string(address.udp_port) +
            "\n";
  }
  if (text != recorded_voters_ && replace_file(directory_, kVotersFile, text, 0600).ok())
    recorded_voters_ = text;
}

void FormerPeers::record(const ClusterReport& report) {
  if (report.self != 0) record_voters(report.voters);  // 0: the cluster thread has not reported yet
  if (report.service != 0 && report.service != service_ &&
      replace_secret_file(directory_, kServiceFile, std::to_string(report.service) + "\n").ok())
    service_ = report.service;
  if (report.map.version == 0) return;
  // A stopped node has no record. Its address is kept for as long as it has a vote.
  if (report.voters.size() < report.nodes.size()) peers_.clear();
  for (const ClusterReport::NodeLine& node : report.nodes) {
    if (node.record.id == report.self || node.record.udp_port == 0) continue;
    peers_.emplace(host_text(node.record.client_endpoint()), node.record.udp_port);
  }
  std::string text = cluster_ + "\n";
  for (const auto& [host, port] : peers_) text += host + " " + std::to_string(port) + "\n";
  if (text != recorded_ && replace_file(directory_, kPeersFile, text, 0600).ok()) recorded_ = text;
}

}  // namespace driftlock
