// PortTransport: a client's datagrams over a port that the program drives itself: AF_XDP, or memif
// to a node on the same machine. Such a port wakes nobody, so set ClientOptions::spin_ns. Beyond
// that time a blocked call checks it every 100 us, and an idle client every millisecond.
#pragma once

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>

#include "hw/client/process_description.hpp"
#include "hw/client/system_transport.hpp"
#include "hw/client/udp_transport.hpp"
#include "src/datapath/port.hpp"

namespace driftlock {

// Cannot see a datagram come: it ends each wait after `nap_ns`.
class NappingWatch final : public client::DatagramWatch {
 public:
  explicit NappingWatch(Nanoseconds nap_ns) : nap_ns_(nap_ns) {}

  void wait(Nanoseconds timeout_ns) override {
    std::unique_lock held(mutex_);
    changed_.wait_for(held, std::chrono::nanoseconds(std::min(timeout_ns, nap_ns_)),
                      [this] { return std::exchange(woken_, false); });
  }
  void wake() override {
    const std::lock_guard held(mutex_);
    woken_ = true;
    changed_.notify_one();
  }
  void mute(bool /*muted*/) override {}

 private:
  const Nanoseconds nap_ns_;
  std::mutex mutex_;
  std::condition_variable changed_;
  bool woken_ = false;
};

template <Port P>
class PortTransport final : public SystemTransport {
 public:
  // Every frame goes to the MAC address in `node`: the node's own, or a router's.
  PortTransport(P& port, const Endpoint& node)
      : port_(port), node_(node), next_hop_(std::exchange(node_.mac, {})) {}

  [[nodiscard]] std::vector<Endpoint> servers() const override { return {node_}; }

  [[nodiscard]] Status send(const Endpoint& to, std::span<const std::uint8_t> bytes) override {
    const std::lock_guard held(mutex_);
    Datagram datagram;
    if (!port_.allocate(datagram)) return Error{"the port has no free buffer"};
    std::ranges::copy(bytes, datagram.payload);
    datagram.length = static_cast<std::uint16_t>(bytes.size());
    datagram.peer = to;
    datagram.peer.mac = next_hop_;
    port_.send({&datagram, 1});
    return done();
  }

  [[nodiscard]] Result<std::size_t> receive(std::span<std::uint8_t> buffer, Nanoseconds timeout_ns,
                                            Endpoint& from) override {
    const std::size_t bytes = take(buffer, from);
    if (bytes != 0 || timeout_ns == 0) return bytes;
    callers_nap_.wait(timeout_ns);
    return take(buffer, from);
  }

  void wake() override { callers_nap_.wake(); }
  [[nodiscard]] client::DatagramWatch* watch() override { return &threads_nap_; }

  ~PortTransport() override {
    for (Datagram& each : untaken_) port_.release(each);
  }

 private:
  std::size_t take(std::span<std::uint8_t> buffer, Endpoint& from) {
    const std::lock_guard held(mutex_);
    // A whole burst: some drivers hand out nothing if fewer are asked for.
    if (untaken_.empty()) untaken_ = std::span(burst_).first(port_.receive(burst_));
    if (untaken_.empty()) return 0;
    Datagram& datagram = untaken_.front();
    untaken_ = untaken_.subspan(1);
    const std::size_t bytes = std::min<std::size_t>(datagram.length, buffer.size());
    std::copy_n(datagram.payload, bytes, buffer.data());
    from = datagram.peer;
    from.mac = {};
    port_.release(datagram);
    return bytes;
  }

  std::mutex mutex_;  // guards the port
  P& port_;
  Endpoint node_;
  const decltype(Endpoint::mac) next_hop_;
  std::array<Datagram, kBurst> burst_;
  std::span<Datagram> untaken_;
  NappingWatch callers_nap_{100 * kMicrosecond};
  NappingWatch threads_nap_{kMillisecond};
};

// Like connect_udp(). The client has exclusive use of the port, which must outlive it.
template <Port P>
[[nodiscard]] Result<std::unique_ptr<Client>> connect_port(P& port, const Endpoint& node,
                                                           ClientOptions options) {
  options.seed = random_seed();
  options.session.fresh_random = fresh_random;
  options.node_name = address_text(node);
  if (options.session.description.empty() && !options.is_described)
    options.session.description = describe_process().lines();
  return Client::connect(std::move(options), std::make_unique<PortTransport<P>>(port, node),
                         std::make_unique<SystemClock>());
}

}  // namespace driftlock
