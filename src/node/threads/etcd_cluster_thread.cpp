#include "src/node/threads/etcd_cluster_thread.hpp"

#include <algorithm>
#include <array>

#include "hw/os/monotonic_time.hpp"
#include "src/node/log/log.hpp"

namespace driftlock {

void EtcdClusterThread::turn() {
  news_seen_ = news();
  const std::uint64_t confirmations = node_.roster().confirmations();
  take_answers();
  listen();
  while (node_.step()) {
  }
  if (node_.roster().confirmations() != confirmations) {
    for (const auto& lcore : parts_.lcores) lcore->shard->wake();
  }
  for (const cluster::InquiryPart& part : desk().turn()) {
    node_.send(part.peer, cluster::write(part, node_.member().self().id, now()),
               part.is_answer ? unbound_at_[part.peer] : std::nullopt);
  }
  if (const std::string warning = etcd_.warning();
      warning != std::exchange(etcd_warning_, warning) && !warning.empty()) {
    log({warning, true});
  }
}

void EtcdClusterThread::complete(ClusterReport& report) const {
  report.etcd = etcd_.endpoint();
  report.etcd_space = etcd_.space();
  report.etcd_warning = etcd_warning_;
  report.etcd_members = etcd_.members();
  report.arrivals = arrivals_;
  const TaiInstant time{now().tai.middle()};
  for (ClusterReport::NodeLine& line : report.nodes) {
    if (const auto peer = quiet_.find(line.record.id); peer != quiet_.end())
      line.quiet = peer->second.at(time);
  }
}

// The log follows the report, so that `status` and `doctor` know whatever the log says.
bool EtcdClusterThread::rest() {
  for (const cluster::Note& note : std::exchange(unlogged_, {}))
    log_line(note.trouble ? LogLevel::kWarning : LogLevel::kInfo, "cluster: " + note.text);
  if (node_.has_stopped()) {
    for (const auto& lcore : parts_.lcores) lcore->engine->set_serve_until(kLongAgo);
    return false;
  }
  const std::array descriptors{parts_.socket.descriptor(), parts_.bell.descriptor()};
  const Nanoseconds nap_max_ns = parts_.options.port.kind == "dpdk" ? kNewsIntervalNs : kNever;
  const Nanoseconds until_ns = uptime() + node_.wait_ns();
  while (!etcd_.wait(descriptors, std::min(nap_max_ns, until_ns - uptime()))) {
    if (news() != news_seen_ || uptime() >= until_ns) return true;
  }
  parts_.bell.reset();
  return true;
}

std::uint64_t EtcdClusterThread::news() const {
  return sum_of(parts_.lcores, [](const Lcore& each) { return news_of(*each.engine); });
}

void EtcdClusterThread::ask_coordinator(const cluster::CoordinatorRequest& request) {
  cluster::CoordinatorRequest sent = request;
  if (node_.member().map().is_sealed) seal_.seal(sent);
  etcd_.begin(sent);
}

void EtcdClusterThread::take_answers() {
  for (cluster::CoordinatorAnswer answer; etcd_.next(answer);) {
    seal_.open(answer);
    if (auto errand = errands_.extract(answer.id); !errand.empty()) {
      errand.mapped().set_value(answer);
    } else {
      node_.answered(answer);
    }
  }
}

void EtcdClusterThread::listen() {
  std::array<std::uint8_t, wire::kDatagramBytesMax> buffer;
  constexpr int kPerTurn = 1024;  // a flood must not keep the lease from being renewed
  for (int i = 0; i < kPerTurn; ++i) {
    const auto [length, ticks, stamp, from] = parts_.socket.receive(buffer);
    const std::span datagram(buffer.data(), length);
    if (datagram.empty()) return;
    if (parts_.gossip.deliver(datagram, ticks)) continue;
    const cluster::Arrival arrival = node_.received(datagram, from);
    ++arrivals_[static_cast<std::size_t>(arrival)];
    if (arrival == cluster::Arrival::kForged) suspect_key(from);
    const bool is_bound = arrival == cluster::Arrival::kFresh;
    if (!is_bound && arrival != cluster::Arrival::kUnbound) continue;
    if (const auto part = cluster::read_inquiry_part(datagram, node_.member().self().id))
      take_inquiry(*part, is_bound, from);
    if (!is_bound) continue;
    take_waits(datagram);
    take_quiet(datagram);
  }
}

// A node that starts must learn the revoked keys, also from a node that cannot read its new record.
void EtcdClusterThread::take_inquiry(const cluster::InquiryPart& part, bool is_bound,
                                     const Endpoint& from) {
  if (!is_bound && !PeerDesk::bears_replay(part)) return;
  if (!part.is_answer) unbound_at_[part.peer] = is_bound ? std::nullopt : std::optional(from);
  desk().received(part);
}

void EtcdClusterThread::take_quiet(std::span<const std::uint8_t> datagram) {
  const auto message = cluster::read_peer_message(datagram, node_.member().self().id);
  if (!message) return;
  const auto header = wire::load<wire::Header>(datagram.data());
  const bool is_dated = header.error_ns != wire::kUnknownError && !message->clock_was_set;
  quiet_[message->from].heard(is_dated ? message->quiet : 0,
                              TaiInstant{header.time_ns} - Duration(header.error_ns));
}

// If a node's record does not say which keys it has, this is the only sign of a wrong one.
void EtcdClusterThread::suspect_key(const Endpoint& from) {
  const ClockReading time = now();
  if (time.state == ClockState::kLost || !is_due(suspected_at_ns_, 60 * kSecond, time)) return;
  for (const auto& [id, peer] : node_.member().peers()) {
    if (peer.record.peer_endpoint() != from) continue;
    suspected_at_ns_ = time.tai.earliest;
    log({"datagrams from node " + std::to_string(id) +
             " are not signed with a key of cluster.key_file",
         true});
  }
}

Nanoseconds EtcdClusterThread::uptime() const {
  return boottime_ns();
}

void EtcdClusterThread::send(const Endpoint& to, std::vector<std::uint8_t> datagram) {
  parts_.socket.send(datagram, to);
}

cluster::ClusterHost::ClockVerdict EtcdClusterThread::judge_clock(bool owns_slots) {
  parts_.gossip.tell_owned(owns_slots);
  return {parts_.gossip.take_over_allowed(), parts_.gossip.hand_over_wanted()};
}

void EtcdClusterThread::gossip_with(const PeerList& peers) {
  parts_.gossip.set_peers(peers);
}

std::future<cluster::CoordinatorAnswer> EtcdClusterThread::ask_etcd(
    const cluster::CoordinatorRequest& request) {
  const auto promise = std::make_shared<std::promise<cluster::CoordinatorAnswer>>();
  std::future<cluster::CoordinatorAnswer> answer = promise->get_future();
  post([this, promise, errand = request]() mutable {
    errand.id = --last_errand_;
    errands_.emplace(errand.id, std::move(*promise));
    etcd_.begin(errand);
  });
  return answer;
}

}  // namespace driftlock
