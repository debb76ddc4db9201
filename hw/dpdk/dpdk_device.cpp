#include "hw/dpdk/dpdk_device.hpp"

#include <rte_ethdev.h>
#include <rte_flow.h>
#include <rte_mbuf.h>
#include <rte_mbuf_dyn.h>
#include <rte_version.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstring>
#include <ctime>

#include "hw/os/tick_counter.hpp"
#include "src/wire/wire.hpp"

namespace driftlock {
namespace {

constexpr unsigned kBufferCache = 256;     // per lcore: a burst rarely reaches the shared ring
constexpr std::uint16_t kPageRoom = 3840;  // with its headers a buffer then has 4032 bytes

Error device_error(const std::string& device, const std::string& what, int result) {
  return Error{"DPDK device " + device + ": " + what + ": " + rte_strerror(-result)};
}

// "Datagrams to this address and port into that queue." Null where the driver takes no such rule.
rte_flow* steer_port(std::uint16_t port_id, const Endpoint& own, bool any_address,
                     std::uint16_t queue) {
  rte_flow_attr attributes{};
  attributes.ingress = 1;
  rte_flow_item_udp udp{};
  udp.hdr.dst_port = rte_cpu_to_be_16(own.udp_port);
  rte_flow_item_udp mask{};
  mask.hdr.dst_port = RTE_BE16(0xFFFF);
  std::array<rte_flow_item, 4> pattern{};
  pattern[0].type = RTE_FLOW_ITEM_TYPE_ETH;
  std::array<rte_flow_item_ipv4, 2> ipv4{};  // value and mask
  ipv4[0].hdr.dst_addr = rte_cpu_to_be_32(own.ipv4);
  ipv4[1].hdr.dst_addr = 0xFFFFFFFF;
  std::array<rte_flow_item_ipv6, 2> ipv6{};
  std::memcpy(&ipv6[0].hdr.dst_addr, own.ipv6.data(), own.ipv6.size());
  std::memset(&ipv6[1].hdr.dst_addr, 0xFF, own.ipv6.size());
  pattern[1] = own.is_ipv6() ? rte_flow_item{RTE_FLOW_ITEM_TYPE_IPV6, &ipv6[0], nullptr, &ipv6[1]}
                             : rte_flow_item{RTE_FLOW_ITEM_TYPE_IPV4, &ipv4[0], nullptr, &ipv4[1]};
  if (any_address) pattern[1].spec = pattern[1].mask = nullptr;  // which more drivers take
  pattern[2].type = RTE_FLOW_ITEM_TYPE_UDP;
  pattern[2].spec = &udp;
  pattern[2].mask = &mask;
  pattern[3].type = RTE_FLOW_ITEM_TYPE_END;
  rte_flow_action_queue to{};
  to.index = queue;
  std::array<rte_flow_action, 2> actions{};
  actions[0].type = RTE_FLOW_ACTION_TYPE_QUEUE;
  actions[0].conf = &to;
  actions[1].type = RTE_FLOW_ACTION_TYPE_END;
  rte_flow_error error{};
  return rte_flow_create(port_id, &attributes, pattern.data(), actions.data(), &error);
}

// No buffer crosses the end of a page, so a pool has gaps. DPDK's AF_XDP driver tells the kernel of
// as much memory as it would take without them, and frames in buffers beyond that are dropped.
void retire_buffers_beyond_umem(rte_mempool* pool) {
  const std::size_t each = pool->header_size + pool->elt_size + pool->trailer_size;
  const auto* const begin = static_cast<const std::uint8_t*>(STAILQ_FIRST(&pool->mem_list)->addr);
  const void* const last = begin + each * (pool->populated_size - 1);
  std::vector<void*> buffers(pool->populated_size);
  if (rte_mempool_generic_get(pool, buffers.data(), pool->populated_size, nullptr) != 0) return;
  std::erase_if(buffers, [last](const void* buffer) { return buffer > last; });
  rte_mempool_generic_put(pool, buffers.data(), static_cast<unsigned>(buffers.size()), nullptr);
}

std::atomic<bool> reset_wanted{false};  // writer: DPDK's interrupt thread

int note_reset(std::uint16_t /*port*/, rte_eth_event_type /*event*/, void* /*own*/,
               void* /*result*/) {
  reset_wanted = true;
  return 0;
}

// DPDK ignores a second registration of the same callback.
void watch_for_resets() {
  rte_eth_dev_callback_register(RTE_ETH_ALL, RTE_ETH_EVENT_INTR_RESET, note_reset, nullptr);
#if RTE_VERSION >= RTE_VERSION_NUM(22, 11, 0, 0)
  rte_eth_dev_callback_register(RTE_ETH_ALL, RTE_ETH_EVENT_RECOVERY_FAILED, note_reset, nullptr);
#endif
}

bool read_stamp_clock(std::uint16_t port_id, const StampRules& rules, std::uint64_t& count) {
  if (!rules.by_timesync) return rte_eth_read_clock(port_id, &count) == 0;
  timespec now{};
  if (rte_eth_timesync_read_time(port_id, &now) != 0) return false;
  count = static_cast<std::uint64_t>(now.tv_sec) * kSecond + now.tv_nsec;
  return true;
}

}  // namespace

Result<std::shared_ptr<const DpdkPool>> DpdkPool::make(const std::string& name,
                                                       std::uint32_t buffers) {
  // On ordinary pages each has a page to itself anyway: filling it leaves small gaps.
  const std::uint16_t room = rte_eal_has_hugepages() != 0 ? RTE_MBUF_DEFAULT_BUF_SIZE : kPageRoom;
  rte_mempool* const pool =
      rte_pktmbuf_pool_create(name.c_str(), buffers, kBufferCache, 0, room, SOCKET_ID_ANY);
  if (pool != nullptr) {
    if (name.find("net_af_xdp") != std::string::npos) retire_buffers_beyond_umem(pool);
    return std::shared_ptr<const DpdkPool>(new DpdkPool(pool));
  }
  return Error{"no memory for " + std::to_string(buffers) +
               " packet buffers: " + rte_strerror(rte_errno) + "; give DPDK more memory"};
}

DpdkPool::~DpdkPool() {
  rte_mempool_free(pool_);
}

Result<std::shared_ptr<DpdkDevice>> DpdkDevice::open(const DpdkPortOptions& options,
                                                     std::uint16_t queues,
                                                     std::shared_ptr<const DpdkPool> pool,
                                                     std::size_t lcore_queues) {
  std::shared_ptr<DpdkDevice> device(new DpdkDevice(std::move(pool)));
  if (const Status made = device->make_queue_pools(options, queues, lcore_queues); !made.ok())
    return Error{"DPDK device " + options.device + ": " + made.error().message};
  if (rte_eth_dev_get_port_by_name(options.device.c_str(), &device->traits_.port_id) != 0) {
    return Error{
        "DPDK has no device " + options.device +
        "; check its name and arguments, and that its driver is installed (librte-meta-net)"};
  }
  watch_for_resets();
  const Status configured = device->configure(options, queues);
  if (!configured.ok()) return configured.error();
  return device;
}

Status DpdkDevice::configure(const DpdkPortOptions& options, std::uint16_t queues) {
  const std::string& device = options.device;
  const std::uint16_t port_id = traits_.port_id;
  rte_eth_dev_info info{};
  int result = rte_eth_dev_info_get(port_id, &info);
  if (result != 0) return device_error(device, "gives no information", result);
  if (info.max_rx_queues < queues || info.max_tx_queues < queues) {
    return Error{"DPDK device " + device + " has " +
                 std::to_string(std::min(info.max_rx_queues, info.max_tx_queues)) +
                 " queues: too few for port.lcores = " + std::to_string(queues)};
  }
  if (rte_flow_error error{}; options.isolated) {  // before all else, as the drivers want it
    result = rte_flow_isolate(port_id, 1, &error);
    if (result != 0) return device_error(device, "cannot leave the kernel its traffic", result);
  }
  rules_ = stamp_rules(info.driver_name);
  traits_.is_bond = std::strcmp(info.driver_name, "net_bonding") == 0;
  rte_eth_conf conf{};
  std::uint64_t wanted = RTE_ETH_RX_OFFLOAD_IPV4_CKSUM | RTE_ETH_RX_OFFLOAD_UDP_CKSUM;
  if ((info.rx_offload_capa & RTE_ETH_RX_OFFLOAD_TIMESTAMP) != 0 && rules_.has_stamps &&
      wants_stamps(options))
    wanted |= RTE_ETH_RX_OFFLOAD_TIMESTAMP;
  if (options.vlan != 0) wanted |= RTE_ETH_RX_OFFLOAD_VLAN_FILTER;
  // The driver would give the kernel's interface an MTU of 1500. Larger frames need several
  // buffers.
  if (std::uint16_t mtu = 0; options.shares_mtu && rte_eth_dev_get_mtu(port_id, &mtu) == 0) {
    conf.rxmode.mtu = mtu;
    if (mtu > RTE_ETHER_MTU) wanted |= RTE_ETH_RX_OFFLOAD_SCATTER;
  }
  conf.rxmode.offloads = info.rx_offload_capa & wanted;
  conf.txmode.offloads = info.tx_offload_capa & RTE_ETH_TX_OFFLOAD_UDP_CKSUM;
  // One pool, no clones: the driver may give buffers back without looking at each.
  conf.txmode.offloads |= info.tx_offload_capa & RTE_ETH_TX_OFFLOAD_MBUF_FAST_FREE;
  if ((conf.txmode.offloads & RTE_ETH_TX_OFFLOAD_UDP_CKSUM) != 0) {
    traits_.checksums = frame::Checksums::kLeftToDevice;
  }
  if (queues > 1) {  // for what no rule steers
    conf.rx_adv_conf.rss_conf.rss_hf =
        info.flow_type_rss_offloads & (RTE_ETH_RSS_IP | RTE_ETH_RSS_UDP);
    if (conf.rx_adv_conf.rss_conf.rss_hf != 0) conf.rxmode.mq_mode = RTE_ETH_MQ_RX_RSS;
  }
  conf.intr_conf.rxq = options.interrupts ? 1 : 0;
  result = rte_eth_dev_configure(port_id, queues, queues, &conf);
  if (result != 0) {
    return device_error(device, "refuses " + std::to_string(queues) + " queues each way", result);
  }
  configured_ = true;
  const Status opened = open_queues(options, queues);
  return opened.ok() ? start(options, conf.rxmode.offloads) : opened;
}

Status DpdkDevice::start(const DpdkPortOptions& options, std::uint64_t receive_offloads) {
  const std::string& device = options.device;
  const std::uint16_t port_id = traits_.port_id;
  // Before start: some drivers look at once whether the dynamic field is registered.
  const bool stamps = (receive_offloads & RTE_ETH_RX_OFFLOAD_TIMESTAMP) != 0;
  if (stamps && rte_mbuf_dyn_rx_timestamp_register(&traits_.stamp_offset, &traits_.stamp_flag) != 0)
    traits_.stamp_offset = -1;
  int result = rte_eth_dev_start(port_id);
  if (result != 0) return device_error(device, "does not start", result);
  started_ = true;
  if (!options.isolated) open_filters(options, receive_offloads);
  Status stamped = enable_hardware_stamps(options, stamps && traits_.stamp_offset >= 0);
  if (!stamped.ok()) return stamped;

  rte_ether_addr mac{};
  result = rte_eth_macaddr_get(port_id, &mac);
  if (result != 0) return device_error(device, "has no MAC address", result);
  std::copy_n(mac.addr_bytes, traits_.mac.size(), traits_.mac.begin());
  std::uint16_t mtu = 0;
  constexpr std::size_t kPacketBytesMax =
      wire::datagram_bytes(wire::kOpsSentMax) + frame::kIpv6Bytes + frame::kUdpBytes;
  if (rte_eth_dev_get_mtu(port_id, &mtu) == 0 && mtu < kPacketBytesMax) {
    remarks_.push_back("MTU " + std::to_string(mtu) + " of " + device +
                       " cuts off the largest datagrams: raise it to " +
                       std::to_string(kPacketBytesMax) + " or more");
  }
  return done();
}

Status DpdkDevice::make_queue_pools(const DpdkPortOptions& options, std::uint16_t queues,
                                    std::size_t lcore_queues) {
  queue_pools_.assign(queues, pool_);
  for (std::size_t queue = lcore_queues; options.queue_buffers != 0 && queue < queues; ++queue) {
    auto pool = DpdkPool::make(std::to_string(queue) + "-" + options.device, options.queue_buffers);
    if (!pool.ok()) return pool.error();
    queue_pools_[queue] = std::move(pool).value();
  }
  return done();
}

Status DpdkDevice::open_queues(const DpdkPortOptions& options, std::uint16_t queues) {
  const std::uint16_t port_id = traits_.port_id;
  std::uint16_t receive_ring = options.ring_size;
  std::uint16_t send_ring = options.ring_size;
  int result = rte_eth_dev_adjust_nb_rx_tx_desc(port_id, &receive_ring, &send_ring);
  if (result != 0) return device_error(options.device, "refuses the ring size", result);
  for (std::uint16_t queue = 0; queue < queues; ++queue) {
    result = rte_eth_rx_queue_setup(port_id, queue, receive_ring, SOCKET_ID_ANY, nullptr,
                                    queue_pools_[queue]->get());
    if (options.queue_opened) options.queue_opened();
    if (result != 0) return device_error(options.device, "refuses a receive queue", result);
    result = rte_eth_tx_queue_setup(port_id, queue, send_ring, SOCKET_ID_ANY, nullptr);
    if (result != 0) return device_error(options.device, "refuses a send queue", result);
  }
  return done();
}

// A driver without such filters lets everything in.
void DpdkDevice::open_filters(const DpdkPortOptions& options, std::uint64_t receive_offloads) {
  if ((receive_offloads & RTE_ETH_RX_OFFLOAD_VLAN_FILTER) != 0 &&
      rte_eth_dev_vlan_filter(traits_.port_id, options.vlan, 1) != 0) {
    remarks_.push_back(options.device + " does not let VLAN " + std::to_string(options.vlan) +
                       " in; a virtual function needs its physical function's consent");
  }
  // An LACP bond filters by itself. It takes ARP's broadcasts for multicasts, and ignores the list.
  if (traits_.is_bond && rte_eth_allmulticast_enable(traits_.port_id) != 0)
    remarks_.push_back(options.device + " lets no multicasts in, so it may not answer ARP");
  if (options.ipv6 == kNoIpv6) return;
  auto groups = std::bit_cast<std::array<rte_ether_addr, 2>>(frame::multicast_macs(options.ipv6));
  if (rte_eth_dev_set_mc_addr_list(traits_.port_id, groups.data(), groups.size()) != 0) {
    static_cast<void>(rte_eth_allmulticast_enable(traits_.port_id));
  }
}

// A rule for each lcore's port, or none at all: what arrives elsewhere hops.
Status DpdkDevice::steer(const DpdkPortOptions& options, std::uint16_t queues) {
  for (std::uint16_t queue = 0; queue < queues; ++queue) {
    const HostAddresses host{options.ipv4, options.ipv6};
    for (const Endpoint& own : host.each_at(static_cast<std::uint16_t>(options.udp_port + queue))) {
      if (steer_port(traits_.port_id, own, !options.isolated, queue) != nullptr) continue;
      if (options.isolated)
        return device_error(options.device, "takes no rule for " + address_text(own), -rte_errno);
      rte_flow_error error{};
      rte_flow_flush(traits_.port_id, &error);
      remarks_.push_back(options.device +
                         " steers no UDP port to a queue: datagrams that come to another lcore's "
                         "queue hop to their own");
      return done();
    }
  }
  return done();
}

// The timer of ice reads the same until somebody starts it.
bool DpdkDevice::has_running_clock() const {
  const std::optional<PairedReading> first = read_clock();
  const std::optional<PairedReading> second = read_clock();
  return first && second && (!rules_.by_timesync || first->value != second->value);
}

// Stamps turn the vector receive path of some drivers off (ice, iavf), so `auto` asks for them only
// if they can be related to time.
bool DpdkDevice::wants_stamps(const DpdkPortOptions& options) {
  if (options.stamps.policy != StampPolicy::kAuto)
    return options.stamps.policy != StampPolicy::kOff;
  std::uint64_t count = 0;
  const bool readable = rules_.by_timesync
                            ? has_running_clock()
                            : rte_eth_read_clock(traits_.port_id, &count) != -ENOTSUP;
  const bool maps_itself = readable && !rules_.reads_slowly;
  if (maps_itself || ((readable || rules_.may_be_phc) && options.read_phc)) return true;
  remarks_.push_back("the stamps of " + options.device +
                     " are not used, since its clock cannot be read" + rules_.advice);
  return false;
}

// rte_eth_timesync_enable resets a PHC that the kernel's ptp4l may share. It is called only if the
// operator says that the stamps are a counter, and no PHC is known.
Status DpdkDevice::enable_hardware_stamps(const DpdkPortOptions& options, bool offered) {
  if (!offered) {
    const StampPolicy policy = options.stamps.policy;
    if (policy == StampPolicy::kAuto || policy == StampPolicy::kOff) return done();
    return Error{"DPDK device " + options.device + " does not stamp what it receives"};
  }
  HardwareStampsOptions stamps = options.stamps;
  stamps.ns_per_tick = nominal_ns_per_tick();
  stamps.rules = rules_;
  if (rules_.by_timesync && stamps.policy == StampPolicy::kCounter && !options.read_phc &&
      !has_running_clock()) {
    const int result = rte_eth_timesync_enable(traits_.port_id);
    if (result != 0) return device_error(options.device, "does not start its timer", result);
  }
  const bool readable = has_running_clock();
  stamps_.emplace(stamps,
                  readable ? HardwareStamps::Read([this] { return read_clock(); }) : nullptr,
                  options.read_phc);
  Status fits = stamps_->open([] {
    const timespec pause{0, 2 * kMillisecond};
    nanosleep(&pause, nullptr);
  });
  if (!stamps_->remark().empty()) remarks_.push_back(stamps_->remark());
  if (stamps_->used()) traits_.stamp_source = StampSource::kHardware;
  return fits;
}

// The tightest of a few read sandwiches.
std::optional<PairedReading> DpdkDevice::read_clock() const {
  std::optional<PairedReading> best;
  for (int attempt = 0; attempt < 5; ++attempt) {
    std::uint64_t device = 0;
    const std::uint64_t before = read_ticks();
    if (!read_stamp_clock(traits_.port_id, rules_, device)) return std::nullopt;
    const std::uint64_t width = read_ticks() - before;
    if (!best || width < best->width_ticks) best = {device, before + width / 2, width};
  }
  return best;
}

void DpdkDevice::calibrate() {
  if (stamps_) stamps_->calibrate(read_ticks);
}

// The device gives back the buffers it holds before their pool goes.
DpdkDevice::~DpdkDevice() {
  if (started_) rte_eth_dev_stop(traits_.port_id);
  if (configured_) rte_eth_dev_close(traits_.port_id);
}

std::uint64_t DpdkDevice::drops() const {
  rte_eth_stats stats{};
  return rte_eth_stats_get(traits_.port_id, &stats) == 0
             ? stats.imissed + stats.rx_nombuf + stats.ierrors
             : 0;
}

bool DpdkDevice::has_link() const {
  rte_eth_link link{};
  return rte_eth_link_get_nowait(traits_.port_id, &link) != 0 ||
         link.link_status == RTE_ETH_LINK_UP;
}

bool DpdkDevice::needs_reset() {
  return reset_wanted;
}

bool DpdkDevice::is_removed() const {
  return rte_eth_dev_is_removed(traits_.port_id) != 0;
}

}  // namespace driftlock
