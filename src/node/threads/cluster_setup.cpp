// EtcdClusterThread: builds the node's cluster record from its options.
#include "src/node/lcore/engine_access.hpp"
#include "src/node/threads/etcd_cluster_thread.hpp"

namespace driftlock {
namespace {

cluster::MemberOptions member_options(const Options& options) {
  cluster::MemberOptions member;
  member.prefix = store_keys(options).prefix;
  member.ownership_ns = options.cluster.ownership_ms * kMillisecond;
  member.renew_ns = options.cluster.renew_ms != 0 ? options.cluster.renew_ms * kMillisecond
                                                  : member.ownership_ns / 3;
  member.grace_ns = options.cluster.grace_ms * kMillisecond;
  member.term_default_ns = options.lease.term_default_ms * kMillisecond;
  member.widest_bound_ns = widest_bound(options).count();
  member.has_standbys = options.cluster.standby;
  member.rebalance = options.cluster.rebalance;
  member.rebalance_after_ns = options.cluster.rebalance_after_ms * kMillisecond;
  return member;
}

// The address advertised to peers. For a wildcard socket it is the address that clients use.
Endpoint told_of(const SocketAddress& socket, const HostAddresses& node) {
  if (!socket.is_any()) return socket.endpoint();
  return (socket.is_ipv6() ? HostAddresses{0, node.ipv6} : node).at(0);
}

cluster::NodeRecord record_of(const EtcdClusterThread::Parts& parts) {
  const Options& options = parts.options;
  cluster::NodeRecord record = client_record(options, parts.incarnation);
  record.id = static_cast<cluster::NodeId>(options.cluster.node_id);
  record.name = parts.name;
  const HostAddresses node{record.ipv4, record.ipv6};
  const Endpoint peer = told_of(peer_address(options), node);
  record.peer_ipv4 = peer.ipv4;
  record.peer_ipv6 = peer.ipv6;
  record.peer_port = static_cast<std::uint16_t>(options.cluster.peer_port);
  HostPort gossip;
  const Endpoint heard = parse_host_port(options.gossip.address, gossip)
                             ? told_of(parse_addresses(gossip.host).front(), node)
                             : peer;
  record.gossip_ipv4 = heard.ipv4;
  record.gossip_ipv6 = heard.ipv6;
  record.gossip_port = parts.gossip.udp_port();
  record.horizon_tai_ns = parts.leases_before_end_tai_ns;
  record.seals_kept = options.cluster.encrypt;
  record.keys = cluster::fingerprints_of(keys_between_nodes(parts.keys));
  return record;
}

cluster::ClusterNodeOptions node_options(const EtcdClusterThread::Parts& parts) {
  const Options::Cluster& options = parts.options.cluster;
  return {.member = member_options(parts.options),
          .keys = keys_between_nodes(parts.keys),
          .encrypts = options.encrypt,
          .silence_ns = options.silence_ms * kMillisecond,
          .drain_ns = options.drain_ms * kMillisecond,
          .has_safeguards = options.safeguards,
          .kept_alone = parts.kept_alone,
          .kept_at_stop = parts.kept_at_stop};
}

}  // namespace

cluster::NodeRecord client_record(const Options& options, std::uint32_t incarnation) {
  cluster::NodeRecord record;
  const HostAddresses node = host_addresses(told_address(options));
  record.ipv4 = node.ipv4;
  record.ipv6 = node.ipv6;
  record.udp_port = static_cast<std::uint16_t>(options.port.udp_port);
  record.shards = static_cast<std::uint16_t>(options.port.lcores);
  record.incarnation = incarnation;
  return record;
}

Duration widest_bound(const Options& options) {
  return Duration(2 * options.clock.lost_half_width_ns);
}

cluster::NodeId node_id_of(const Options& options) {
  return options.cluster.coordinator == "etcd"
             ? static_cast<cluster::NodeId>(options.cluster.node_id)
             : 0;
}

cluster::StoreKeys store_keys(const Options& options) {
  return {"/driftlock/" + options.cluster.name + "/"};
}

SocketAddress peer_address(const Options& options) {
  const std::string& own = options.cluster.peer_address;
  SocketAddress address = parse_addresses(own.empty() ? options.port.address : own).front();
  // A wildcard listens in the family of the advertised address.
  if (address.is_any()) {
    const bool ipv6 = host_addresses(told_address(options)).ipv4 == 0;
    address = *SocketAddress::parse(ipv6 ? "::" : "0.0.0.0");
  }
  return address.with_port(static_cast<std::uint16_t>(options.cluster.peer_port));
}

Result<std::unique_ptr<ClusterThread>> EtcdClusterThread::open(const Parts& parts) {
  Result<EtcdOptions> etcd = etcd_options(parts.options.cluster);
  if (!etcd.ok()) return etcd.error();
  return std::unique_ptr<ClusterThread>(new EtcdClusterThread(parts, std::move(etcd).value()));
}

EtcdClusterThread::EtcdClusterThread(const Parts& parts, EtcdOptions etcd)
    : ClusterThread(parts.bell, parts.now, parts.identity.start),
      parts_(parts),
      etcd_(std::move(etcd)),
      seal_(store_keys(parts.options).kept(),
            recall_kept_keys(parts.options.node.state_directory, parts.keys)),
      node_(node_options(parts),
            {record_of(parts), parts.identity, parts.incarnation - 1, parts.map_version,
             parts.tokens_end, parts.unknown_leases_ns, parts.voters, parts.steps,
             parts.horizon_written_ns, parts.may_be_outdated, false, parts.service},
            engines_of(parts.lcores), *this) {}

}  // namespace driftlock
