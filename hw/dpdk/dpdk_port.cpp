#include "hw/dpdk/dpdk_port.hpp"

#include <rte_ethdev.h>
#include <rte_interrupts.h>
#include <rte_mbuf.h>
#include <rte_mbuf_dyn.h>

#include <algorithm>
#include <ctime>

#include "hw/os/tick_counter.hpp"
#include "src/base/assert.hpp"
#include "src/base/prefetch.hpp"
#include "src/wire/wire.hpp"

namespace driftlock {
namespace {

// Tries before datagrams are given up. Drivers refuse while the kernel still owns the descriptors
// of the burst before; a reply lost here costs the client a whole timeout.
constexpr int kTransmitTries = 8;
// A hardware stamp is believed from one second before the burst to the burst itself, give or take
// the regression's error.
constexpr Nanoseconds kStampAgeMax = kSecond;
constexpr Nanoseconds kStampLead = 10 * kMicrosecond;
// Where the NIC steers, the other queues have only what neighbours ask.
constexpr std::size_t kPollsToOtherQueues = 1024;
constexpr double kRefusalsPerSecond = 100.0;
constexpr std::size_t kPayloadOffset = RTE_PKTMBUF_HEADROOM + frame::kHeadersBytesMax;
static_assert(RTE_MBUF_DEFAULT_BUF_SIZE >= kPayloadOffset + wire::kDatagramBytesMax);
static_assert(RTE_PKTMBUF_HEADROOM >= frame::kVlanBytes, "HeaderWriter writes before the frame");

frame::Ipv4Checksum received_checksum(const rte_mbuf& mbuf) {
  return (mbuf.ol_flags & RTE_MBUF_F_RX_IP_CKSUM_MASK) == RTE_MBUF_F_RX_IP_CKSUM_GOOD
             ? frame::Ipv4Checksum::kTrusted
             : frame::Ipv4Checksum::kVerify;
}

bool seen_damaged(const rte_mbuf& mbuf) {
  return (mbuf.ol_flags & RTE_MBUF_F_RX_L4_CKSUM_MASK) == RTE_MBUF_F_RX_L4_CKSUM_BAD;
}

std::span<std::uint8_t> bytes_of(const rte_mbuf* mbuf) {
  return {rte_pktmbuf_mtod(mbuf, std::uint8_t*), mbuf->data_len};
}

frame::Interface interface_of(const DpdkPortOptions& options, std::uint16_t lcore,
                              const DpdkDevice& device) {
  return {device.traits().mac, options.ipv4, static_cast<std::uint16_t>(options.udp_port + lcore),
          options.vlan, options.ipv6};
}

// An answer is written over its request, so the cache lines are fetched for writing at once.
#if defined(__x86_64__)
[[gnu::target("prfchw")]]
#endif
void prefetch_for_answers(std::span<rte_mbuf* const> mbufs) {
  for (const rte_mbuf* mbuf : mbufs) prefetch(mbuf);
  for (const rte_mbuf* mbuf : mbufs) {
    for (std::size_t at = 0; at < mbuf->data_len; at += RTE_CACHE_LINE_SIZE)
      prefetch(rte_pktmbuf_mtod(mbuf, const char*) + at);
  }
}

}  // namespace

DpdkPort::DpdkPort(const DpdkPortOptions& options, std::uint16_t lcore, const Queue& queue,
                   std::shared_ptr<Shared> shared)
    : shared_(std::move(shared)),
      device_(queue.device),
      exchange_(shared_->exchange.get()),
      traits_(device_->traits()),
      lcore_(lcore),
      queue_(queue.number),
      self_(interface_of(options, lcore, *device_)),
      writer_(self_),
      traffic_class_(options.traffic_class),
      tags_stripped_(options.tags_stripped) {}

Result<std::unique_ptr<DpdkPort>> DpdkPort::open(const DpdkPortOptions& options) {
  Result<std::vector<std::unique_ptr<DpdkPort>>> ports = open(options, 1, {options.device});
  if (!ports.ok()) return ports.error();
  return std::move(ports->front());
}

Result<std::vector<std::unique_ptr<DpdkPort>>> DpdkPort::open(
    const DpdkPortOptions& options, std::uint16_t lcores, const std::vector<std::string>& devices) {
  DRIFTLOCK_ASSERT(devices.size() == 1 || devices.size() == lcores);
  std::vector<DpdkQueues> queues;
  for (const std::string& name : devices)
    queues.push_back({name, static_cast<std::uint16_t>(lcores / devices.size())});
  auto ports = open_queues(options, lcores, queues);
  if (!ports.ok() || (queues.front().count == 1 && !options.isolated)) return ports;
  DpdkPortOptions of_device = options;
  of_device.device = devices.front();
  const Status steered = ports->front()->device_->steer(of_device, lcores);
  if (!steered.ok()) return steered.error();
  return ports;
}

Result<std::vector<std::unique_ptr<DpdkPort>>> DpdkPort::open_queues(
    const DpdkPortOptions& options, std::uint16_t lcores, const std::vector<DpdkQueues>& devices) {
  const std::string& first = devices.front().device;
  auto pool = DpdkPool::make("driftlock-" + first, options.buffers * lcores);
  if (!pool.ok()) return Error{"DPDK device " + first + ": " + pool.error().message};
  std::shared_ptr<Shared> shared;
  std::vector<Queue> queues;
  for (const DpdkQueues& each : devices) {
    DpdkPortOptions of_device = options;
    of_device.device = each.device;
    auto device = DpdkDevice::open(of_device, each.count, *pool,
                                   lcores - std::min<std::size_t>(lcores, queues.size()));
    if (!device.ok()) return device.error();
    if (!shared)
      shared = std::make_shared<Shared>(interface_of(options, 0, **device), options.host);
    shared->devices.push_back(*device);
    for (std::uint16_t i = 0; i < each.count; ++i) queues.push_back({device->get(), i});
  }
  DRIFTLOCK_ASSERT(queues.size() >= lcores);
  if (lcores > 1) {
    auto exchange = DpdkExchange::make(lcores, options.udp_port, *pool);
    if (!exchange.ok()) return exchange.error();
    shared->exchange = *exchange;
  }
  std::vector<std::unique_ptr<DpdkPort>> ports;
  for (std::uint16_t i = 0; i < lcores; ++i)
    ports.emplace_back(new DpdkPort(options, i, queues[i], shared));
  for (std::size_t i = lcores; i < queues.size(); ++i)
    ports[i % lcores]->other_queues_.push_back(queues[i]);
  return ports;
}

std::uint64_t DpdkPort::device_drops() const {
  std::uint64_t drops = 0;
  if (lcore_ != 0) return drops;
  for (const auto& device : shared_->devices) drops += device->drops();
  return drops;
}

bool DpdkPort::get_woken() {
  woken_ = rte_eth_dev_rx_intr_ctl_q(traits_.port_id, queue_, RTE_EPOLL_PER_THREAD,
                                     RTE_INTR_EVENT_ADD, nullptr) == 0;
  return woken_;
}

void DpdkPort::wait(Nanoseconds at_most_ns) {
  rested_ = true;
  // What another lcore hands on while this one sleeps wakes nobody.
  if (exchange_ && exchange_->has_any(lcore_)) return;
  if (!woken_) {
    const timespec pause{at_most_ns / kSecond, at_most_ns % kSecond};
    nanosleep(&pause, nullptr);
    return;
  }
  rte_eth_dev_rx_intr_enable(traits_.port_id, queue_);
  // What has come just before raises no interrupt.
  if (rte_eth_rx_queue_count(traits_.port_id, queue_) <= 0) {
    rte_epoll_event event{};
    const Nanoseconds up_to_ms = (at_most_ns + kMillisecond - 1) / kMillisecond;
    rte_epoll_wait(RTE_EPOLL_PER_THREAD, &event, 1, static_cast<int>(up_to_ms));
  }
  rte_eth_dev_rx_intr_disable(traits_.port_id, queue_);
}

std::size_t DpdkPort::receive(std::span<Datagram> out) {
  std::array<rte_mbuf*, kBurst> mbufs;
  const auto room = static_cast<std::uint16_t>(std::min(out.size(), mbufs.size()));
  std::uint16_t received = 0;
  if (exchange_) {  // half of the burst at most, so that neither way starves the other
    received = exchange_->take(lcore_, std::span(mbufs).first(room / 2U));
    counters_.hops.add(received);
  }
  while (posted_.pop(last_posted_)) send_control(last_posted_);
  // A bond sends its LACP frames only within a burst, and needs one at least every 100 ms.
  if (traits_.is_bond) rte_eth_tx_burst(traits_.port_id, queue_, mbufs.data(), 0);
  const std::span<rte_mbuf*> free = std::span(mbufs).first(room).subspan(received);
  const std::span<rte_mbuf*> fresh = free.first(poll_queues(free));
  if (self_.vlan != 0) {
    for (rte_mbuf* mbuf : fresh) restore_tag(mbuf);
  }
  copy_to_mirror(fresh);
  received = static_cast<std::uint16_t>(received + fresh.size());
  if (received == 0) return 0;
  const std::uint64_t now = read_ticks();
  if (traits_.stamp_source == StampSource::kHardware) device_map_ = device_->stamps()->map();
  prefetch_for_answers(std::span(mbufs).first(received));
  std::size_t count = 0;
  for (std::uint16_t i = 0; i < received; ++i) {
    if (accept(mbufs[i], now, out[count])) ++count;
  }
  counters_.received.add(count);
  return count;
}

// It goes on behind the queue that filled the last burst, so that a full one starves none.
std::size_t DpdkPort::poll_queues(std::span<rte_mbuf*> mbufs) {
  const auto poll = [&](std::uint16_t port_id, std::uint16_t queue, std::size_t from) {
    return rte_eth_rx_burst(port_id, queue, mbufs.data() + from,
                            static_cast<std::uint16_t>(mbufs.size() - from));
  };
  if (other_queues_.empty() ||
      (steered_ && ++polls_ % kPollsToOtherQueues != 0 && !std::exchange(rested_, false))) {
    return poll(traits_.port_id, queue_, 0);
  }
  const std::size_t queues = other_queues_.size() + 1;
  std::size_t received = 0;
  for (std::size_t i = 0; i < queues && received < mbufs.size(); ++i) {
    last_polled_ = (last_polled_ + 1) % queues;
    const Queue queue =
        last_polled_ == 0 ? Queue{device_, queue_} : other_queues_[last_polled_ - 1];
    received += poll(queue.device->traits().port_id, queue.number, received);
  }
  return received;
}

// So that all that follows sees the frame as it was on the wire.
void DpdkPort::restore_tag(rte_mbuf* mbuf) const {
  if (mbuf->data_len < frame::kEthernetBytes ||
      rte_pktmbuf_mtod(mbuf, const rte_ether_hdr*)->ether_type == RTE_BE16(RTE_ETHER_TYPE_VLAN))
    return;
  if ((mbuf->ol_flags & RTE_MBUF_F_RX_VLAN_STRIPPED) == 0) {
    if (!tags_stripped_) return;
    mbuf->vlan_tci = self_.vlan;
  }
  static_cast<void>(rte_vlan_insert(&mbuf));  // else it is refused as of another VLAN
}

// True where the frame is a datagram for us. Anything else has been dealt with.
bool DpdkPort::accept(rte_mbuf* mbuf, std::uint64_t now, Datagram& datagram) {
  auto* const bytes = rte_pktmbuf_mtod(mbuf, std::uint8_t*);
  // A frame in several buffers is longer than any of ours, and its first part says so.
  const std::span<std::uint8_t> frame(bytes, mbuf->data_len);
  frame::View view;
  frame::Refusal refusal = frame::parse(self_, frame, received_checksum(*mbuf), view);
  if (refusal == frame::Refusal::kNone && seen_damaged(*mbuf)) {
    refusal = frame::Refusal::kBadChecksum;
  }
  if (refusal != frame::Refusal::kNone) {
    refuse(mbuf, refusal, view);
    return false;
  }
  datagram.payload = bytes + view.payload_offset;
  datagram.length = view.payload_length;
  datagram.capacity =
      static_cast<std::uint16_t>(mbuf->buf_len - rte_pktmbuf_headroom(mbuf) - view.payload_offset);
  // Field by field, as they were just written: a wider load would wait for those stores.
  datagram.peer.ipv4 = view.peer.ipv4;
  datagram.peer.udp_port = view.peer.udp_port;
  datagram.peer.mac = view.peer.mac;
  datagram.peer.ipv6 = view.peer.ipv6;
  datagram.stamp = {now, StampSource::kTsc};
  datagram.buffer = mbuf;
  if (traits_.stamp_flag != 0 && (mbuf->ol_flags & traits_.stamp_flag) != 0 &&
      device_map_.valid()) {
    const auto device = *RTE_MBUF_DYNFIELD(mbuf, traits_.stamp_offset, const rte_mbuf_timestamp_t*);
    const std::uint64_t ticks = device_map_.to_ticks(device);
    const auto age_ns = static_cast<Nanoseconds>(
        static_cast<double>(static_cast<std::int64_t>(now - ticks)) * nominal_ns_per_tick());
    if (age_ns >= -kStampLead && age_ns <= kStampAgeMax) {
      datagram.stamp = {std::min(ticks, now), StampSource::kHardware};
    } else {
      counters_.stamps_out_of_range.add();
    }
  }
  return true;
}

// Not a datagram for us: answered where a host would, counted and dropped otherwise.
void DpdkPort::refuse(rte_mbuf* mbuf, frame::Refusal refusal, const frame::View& view) {
  if (refusal == frame::Refusal::kForeignUdpPort) {
    if (hand_on(mbuf, frame::destination_port(bytes_of(mbuf), view))) return;
    refuse_port(bytes_of(mbuf), view);
  } else if (answer_neighbour(mbuf, refusal, view.peer)) {
    return;
  }
  counters_.refused[static_cast<std::size_t>(refusal)].add();
  rte_pktmbuf_free(mbuf);
}

// False where there is no answer: the buffer stays the caller's, and `refusal` says why.
bool DpdkPort::answer_neighbour(rte_mbuf* mbuf, frame::Refusal& refusal, const Endpoint& sender) {
  using frame::Refusal;
  IpHost& host = shared_->host;
  const auto message = frame::read_neighbour_message(host.alone(), bytes_of(mbuf));
  if (message && !host.hear(*message)) return false;
  if (message && message->solicits_us) {
    rte_pktmbuf_free(mbuf);
    counters_.neighbour_answers.add(send_control(frame::advertisement(self_, message->claim)));
    return true;
  }
  if (refusal != Refusal::kForeignType && refusal != Refusal::kForeignProtocol) return false;
  refusal = frame::answer_neighbour(host.alone(), bytes_of(mbuf));
  if (refusal != Refusal::kNone) return false;
  if (!message) wire::store(bytes_of(mbuf).data(), host.routed(sender).mac);  // an echo
  mbuf->ol_flags = 0;
  counters_.neighbour_answers.add(transmit(&mbuf, 1));
  return true;
}

// As any reply, it is not longer than its request.
void DpdkPort::refuse_port(std::span<const std::uint8_t> request, frame::View view) {
  const frame::Interface& alone = shared_->host.alone();
  if (view.peer.is_ipv6() ? alone.ipv6 == kNoIpv6 : alone.ipv4 == 0) return;
  const auto now_ns =
      static_cast<Nanoseconds>(static_cast<double>(read_ticks()) * nominal_ns_per_tick());
  if (!refusals_.take(now_ns, kRefusalsPerSecond, kRefusalsPerSecond)) return;
  view.peer = shared_->host.routed(view.peer);
  const frame::ControlFrame answer = frame::port_unreachable(self_, request, view);
  if (answer.size <= request.size()) counters_.neighbour_answers.add(send_control(answer));
}

std::uint16_t DpdkPort::send_control(const frame::ControlFrame& frame) {
  rte_mbuf* mbuf = rte_pktmbuf_alloc(device_->pool());
  if (mbuf == nullptr) {
    counters_.no_buffer.add();
    return 0;
  }
  mbuf->pkt_len = mbuf->data_len = static_cast<std::uint16_t>(frame.size);
  wire::store(bytes_of(mbuf).data(), frame.bytes);
  return transmit(&mbuf, 1);
}

// False where no lcore has that port. Its buffer goes as it is: its new owner reads the headers
// once more.
bool DpdkPort::hand_on(rte_mbuf* mbuf, std::uint16_t udp_port) {
  if (exchange_ == nullptr || !exchange_->is_lcores(udp_port)) return false;
  if (!exchange_->forward(udp_port, mbuf)) {
    counters_.hop_drops.add();
    rte_pktmbuf_free(mbuf);
  }
  return true;
}

bool DpdkPort::allocate(Datagram& datagram) {
  rte_mbuf* const mbuf = rte_pktmbuf_alloc(device_->pool());
  if (mbuf == nullptr) {
    counters_.no_buffer.add();
    return false;
  }
  datagram = {};
  datagram.payload = static_cast<std::uint8_t*>(mbuf->buf_addr) + kPayloadOffset;
  datagram.capacity = static_cast<std::uint16_t>(mbuf->buf_len - kPayloadOffset);
  datagram.buffer = mbuf;
  return true;
}

void DpdkPort::send(std::span<Datagram> datagrams) {
  std::array<rte_mbuf*, kBurst> mbufs;
  std::uint16_t count = 0;
  const bool routes = shared_->host.has_gateway();
  for (Datagram& datagram : datagrams) {
    auto* const mbuf = static_cast<rte_mbuf*>(datagram.buffer);
    if (routes) datagram.peer = shared_->host.routed(datagram.peer);
    const std::uint8_t* const begin =
        writer_.write(datagram.payload, datagram.length, datagram.peer, traits_.checksums,
                      datagram.traffic_class != 0 ? datagram.traffic_class : traffic_class_);
    mbuf->data_off = static_cast<std::uint16_t>(begin - static_cast<std::uint8_t*>(mbuf->buf_addr));
    mbuf->data_len = static_cast<std::uint16_t>(datagram.payload + datagram.length - begin);
    mbuf->pkt_len = mbuf->data_len;
    mbuf->ol_flags = 0;
    if (traits_.checksums == frame::Checksums::kLeftToDevice) {
      const bool ipv6 = datagram.peer.is_ipv6();
      mbuf->ol_flags = RTE_MBUF_F_TX_UDP_CKSUM | (ipv6 ? RTE_MBUF_F_TX_IPV6 : RTE_MBUF_F_TX_IPV4);
      mbuf->tx_offload = rte_mbuf_tx_offload(
          writer_.ethernet_bytes(), ipv6 ? frame::kIpv6Bytes : frame::kIpv4Bytes, 0, 0, 0, 0, 0);
    }
    datagram.buffer = nullptr;
    mbufs[count++] = mbuf;
    if (count == mbufs.size()) {
      counters_.sent.add(transmit(mbufs.data(), count));
      count = 0;
    }
  }
  if (count > 0) counters_.sent.add(transmit(mbufs.data(), count));
}

std::uint16_t DpdkPort::transmit(rte_mbuf** mbufs, std::uint16_t count) {
  copy_to_mirror({mbufs, count});
  std::uint16_t taken = 0;
  for (int attempt = 0; attempt < kTransmitTries && taken < count; ++attempt) {
    taken = static_cast<std::uint16_t>(taken +
                                       rte_eth_tx_burst(traits_.port_id, queue_, mbufs + taken,
                                                        static_cast<std::uint16_t>(count - taken)));
  }
  if (taken == count) return taken;
  counters_.send_drops.add(static_cast<std::uint64_t>(count - taken));
  rte_pktmbuf_free_bulk(mbufs + taken, static_cast<unsigned>(count - taken));
  return taken;
}

void DpdkPort::copy_to_mirror(std::span<rte_mbuf* const> mbufs) const {
  if (mbufs.empty() || !shared_->mirror.is_on()) return;
  for (const rte_mbuf* mbuf : mbufs) shared_->mirror.copy(bytes_of(mbuf));
}

void DpdkPort::release(Datagram& datagram) {
  rte_pktmbuf_free(static_cast<rte_mbuf*>(datagram.buffer));
  datagram.buffer = nullptr;
}

static_assert(Port<DpdkPort>);

}  // namespace driftlock
