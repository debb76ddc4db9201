#include "src/node/state/former_peers.hpp"

#include <poll.h>
#include <sys/socket.h>

#include <cstdio>
#include <fstream>

#include "hw/os/socket_address.hpp"
#include "src/node/state/state_file.hpp"

namespace driftlock {
namespace {

constexpr const char* kPeersFile = "peers";
constexpr const char* kVotersFile = "voters";

// Every node answers a header of a version that it does not speak.
bool is_a_node_at(const SocketAddress& address) {
  constexpr int kTries = 3;
  constexpr int kPatienceMs = 50;
  const Descriptor socket = udp_socket(address.family());
  if (connect(socket.get(), address.data(), address.size()) != 0) return false;
  for (int i = 0; i < kTries; ++i) {
    wire::Header header{.version = 0};
    send(socket.get(), &header, sizeof(header), 0);
    pollfd waiting{socket.get(), POLLIN, 0};
    poll(&waiting, 1, kPatienceMs);
    if (recv(socket.get(), &header, sizeof(header), 0) > 0) return header.magic == wire::kMagic;
  }
  return false;
}

}  // namespace

FormerPeers::FormerPeers(const Options& options)
    : directory_(options.node.state_directory),
      cluster_(options.cluster.coordinator == "etcd" ? options.cluster.name : "") {}

Status FormerPeers::check() const {
  const std::string path = directory_ + "/" + kPeersFile;
  std::ifstream file(path);
  std::string former;
  if (!std::getline(file, former) || former == cluster_) return done();
  std::optional<SocketAddress> living;
  std::uint16_t port = 0;
  for (std::string host; !living && file >> host >> port;) {
    const std::optional<SocketAddress> address = SocketAddress::parse(host);
    if (address && is_a_node_at(address->with_port(port))) living = address->with_port(port);
  }
  if (!living) {
    std::remove((directory_ + "/" + kVotersFile).c_str());
    std::remove(path.c_str());
    return done();
  }
  return Error{"this node belongs to the cluster " + former + ", whose node at " + living->text() +
               " still runs: both would grant the same locks. See cluster.coordinator and "
               "cluster.name, or stop that node. If they are to be two services, remove " +
               path};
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
  if (report.map.version == 0) return;
  std::string text = cluster_ + "\n";
  for (const ClusterReport::NodeLine& node : report.nodes) {
    if (node.record.id == report.self || node.slots == 0) continue;
    text += host_text(node.record.client_endpoint()) + " " + std::to_string(node.record.udp_port) +
            "\n";
  }
  if (text != recorded_ && replace_file(directory_, kPeersFile, text, 0600).ok()) recorded_ = text;
}

}  // namespace driftlock
