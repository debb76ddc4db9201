#include <algorithm>
#include <utility>

#include "hw/clock/ptp/phc_source.hpp"
#include "hw/dpdk/dpdk_port.hpp"
#include "hw/dpdk/dpdk_runtime.hpp"
#include "hw/os/numa.hpp"
#include "hw/os/socket_address.hpp"
#include "src/node/lcore/dpdk_watch.hpp"
#include "src/node/lcore/quiet_spell.hpp"
#include "src/node/lcore/shard_thread.hpp"

namespace driftlock {
namespace {

class DpdkShard final : public Shard {
 public:
  DpdkShard(std::shared_ptr<DpdkRuntime> runtime, std::unique_ptr<DpdkPort> port,
            const ShardParts& parts, const Options::Port& options, std::int64_t cpu)
      : runtime_(std::move(runtime)),
        port_(std::move(port)),
        thread_(*port_, static_cast<std::size_t>(options.buffers), parts, cpu),
        near_cpus_(PortDevice(options).near_cpus()),
        interrupts_(options.interrupts),
        idle_sleep_ns_(options.idle_sleep_us * kMicrosecond),
        quiet_(options.idle_after_us) {}

  [[nodiscard]] Status start() override {
    return thread_.start([this] { return enter(); }, [this] { rest(); },
                         [] { DpdkRuntime::unregister_thread(); });
  }
  void stop() override { thread_.stop(); }
  void ask(EngineTask& task) override { thread_.ask(task); }
  [[nodiscard]] bool order(const SessionOrder& order) override { return thread_.order(order); }
  [[nodiscard]] bool next_outcome(OrderOutcome& outcome) override {
    return thread_.next_outcome(outcome);
  }
  void calibrate() override { port_->calibrate(); }

  [[nodiscard]] PortFigures figures() const override {
    const DpdkPortCounters& counters = port_->counters();
    PortFigures figures;
    figures.received = counters.received.read();
    figures.sent = counters.sent.read();
    figures.send_drops = counters.send_drops.read();
    figures.receive_drops = port_->device_drops();
    figures.no_buffer = counters.no_buffer.read();
    figures.stamps_out_of_range = counters.stamps_out_of_range.read();
    figures.neighbour_answers = counters.neighbour_answers.read();
    figures.hops = counters.hops.read();
    figures.hop_drops = counters.hop_drops.read();
    figures.shed_upkeep = thread_.backlog().shed_upkeep.read();
    figures.shed_new_work = thread_.backlog().shed_new_work.read();
    for (std::size_t i = 1; i < counters.refused.size(); ++i) {
      figures.refused.emplace_back(frame::to_string(static_cast<frame::Refusal>(i)),
                                   counters.refused[i].read());
    }
    return figures;
  }
  [[nodiscard]] std::string address() const override {
    const frame::Interface& self = port_->interface();
    return address_text(HostAddresses{self.ipv4, self.ipv6}.at(self.udp_port));
  }
  [[nodiscard]] const char* stamp_source() const override {
    return to_string(port_->stamp_source());
  }

 private:
  // The lcore's, as rest().
  [[nodiscard]] Status enter() {
    prefer_cpus(near_cpus_);  // changes nothing for a thread that port.cpu has bound
    Status registered = DpdkRuntime::register_thread();
    if (!registered.ok() || idle_sleep_ns_ == 0 || !interrupts_) return registered;
    if (!port_->get_woken()) {
      log_line(LogLevel::kInfo, "the port's driver has no receive interrupts: an idle node sleeps",
               {{"idle_sleep_us", std::to_string(idle_sleep_ns_ / kMicrosecond)}});
    }
    return registered;
  }
  // After a poll that found nothing.
  void rest() {
    if (idle_sleep_ns_ != 0 && quiet_.has_lasted(port_->counters().received.read()))
      port_->wait(idle_sleep_ns_);
  }

  // In this order: the thread ends first, then the port closes, DPDK itself last.
  const std::shared_ptr<DpdkRuntime> runtime_;
  const std::unique_ptr<DpdkPort> port_;
  ShardThread<DpdkPort> thread_;
  const std::vector<int> near_cpus_;
  const bool interrupts_;
  const Nanoseconds idle_sleep_ns_;
  QuietSpell quiet_;
};

void tell(const std::vector<std::string>& remarks) {
  for (const std::string& remark : remarks) {
    log_line(LogLevel::kWarning, "dpdk", {{"remark", remark}});
  }
}

StampPolicy stamp_policy(const std::string& name) {
  if (name == "phc") return StampPolicy::kPhc;
  if (name == "counter") return StampPolicy::kCounter;
  return name == "off" ? StampPolicy::kOff : StampPolicy::kAuto;
}

// The PHC, read for the port alone: as it stands, without its offset to TAI.
Result<HardwareStamps::Read> open_phc(const std::string& device) {
  Result<std::unique_ptr<PhcSource>> opened = PhcSource::open({.device = device});
  if (!opened.ok()) return Error{"port.stamps_phc: " + opened.error().message};
  return HardwareStamps::Read([phc = std::shared_ptr<PhcSource>(
                                   std::move(opened).value())]() -> std::optional<PairedReading> {
    const Result<ClockSample> sample = phc->sample();
    if (!sample.ok()) return std::nullopt;
    const std::uint64_t width = sample->ticks_after - sample->ticks_before;
    return PairedReading{static_cast<std::uint64_t>(sample->tai_ns),
                         sample->ticks_before + width / 2, width};
  });
}

Status set_stamps(const Options::Port& options, DpdkPortOptions& port) {
  port.stamps.policy = stamp_policy(options.stamps);
  port.stamps.bits = static_cast<unsigned>(options.stamp_bits);
  if (port.stamps.policy == StampPolicy::kPhc && options.stamps_phc.empty()) {
    return Error{"stamps = \"phc\" needs port.stamps_phc (or clock.source = \"phc\")"};
  }
  if (options.stamps_phc.empty() || port.stamps.policy == StampPolicy::kOff) return done();
  port.stamps.phc = options.stamps_phc;
  Result<HardwareStamps::Read> phc = open_phc(options.stamps_phc);
  if (!phc.ok()) return phc.error();
  port.read_phc = std::move(phc).value();
  return done();
}

Result<DpdkPortOptions> port_options(const Options::Port& options) {
  DpdkPortOptions port;
  const HostAddresses own = host_addresses(options.address);
  port.ipv4 = own.ipv4;
  port.ipv6 = own.ipv6;
  port.udp_port = static_cast<std::uint16_t>(options.udp_port);
  port.vlan = static_cast<std::uint16_t>(options.vlan);
  port.ring_size = static_cast<std::uint16_t>(options.ring_size);
  port.buffers = static_cast<std::uint32_t>(options.buffers);
  port.interrupts = options.interrupts && options.idle_sleep_us != 0;
  port.traffic_class = traffic_class_of(options);
  const IpHostOptions& host = port.host = host_options(options);
  if ((host.shares_ipv4 && host.gateway.ipv4 != 0) ||
      (host.shares_ipv6 && host.gateway.ipv6 != kNoIpv6)) {
    return Error{
        "port.gateway needs a port.address that the kernel does not have too: the gateway's "
        "answers would go to the kernel"};
  }
  // These NICs cannot tell ARP for one address from ARP for another, so the kernel must answer it.
  if (PortDevice(options).is_bifurcated()) {
    port.shares_mtu = true;
    port.isolated = host.shares_ipv4 || host.shares_ipv6;
    if (!port.isolated)
      tell({"the node takes all traffic of " + options.device +
            " from the kernel; to share the port, give the kernel port.address too"});
  }
  const Status stamps = set_stamps(options, port);
  if (!stamps.ok()) return stamps.error();
  return port;
}

Result<std::unique_ptr<DpdkRuntime>> start_dpdk(const Options::Port& options,
                                                const SharedInterface* shared) {
  const PortDevice device(options);
  DpdkOptions dpdk;
  // DPDK takes its memory from that processor's NUMA node, as long as there is any.
  const std::vector<int> near = device.near_cpus();
  dpdk.cpu =
      static_cast<unsigned>(near.empty() ? std::max<std::int64_t>(options.cpu, 0) : near.front());
  dpdk.memory_mib = static_cast<unsigned>(device.memory_mib());
  dpdk.huge_pages = options.huge_pages;
  if (device.is_pci()) {
    dpdk.pci_allow = {device.name() + device.arguments_but({})};
  } else {
    dpdk.pci_allow = device.pci_addresses();
    dpdk.vdevs = shared != nullptr ? shared->vdevs() : std::vector{options.device};
  }
  return DpdkRuntime::start(dpdk);
}

}  // namespace

template class FastPath<Backlog<DpdkPort>, NodeClock, ShardObserver>;

bool has_dpdk() {
  return true;
}

Result<OpenPort> make_dpdk_shards(const Options::Port& options, std::span<const ShardParts> parts) {
  const PortDevice device(options);
  Result<DpdkPortOptions> wanted = port_options(options);
  if (!wanted.ok()) return wanted.error();
  std::unique_ptr<SharedInterface> shared;
  if (!device.interface().empty()) {
    auto planned = SharedInterface::plan(options);
    if (!planned.ok()) return planned.error();
    shared = std::move(planned).value();
  }
  Result<std::unique_ptr<DpdkRuntime>> started = start_dpdk(options, shared.get());
  if (!started.ok()) return started.error();
  const std::shared_ptr<DpdkRuntime> runtime = std::move(started).value();
  tell(runtime->remarks());

  auto ports =
      shared ? shared->open(*wanted)
             : DpdkPort::open(*wanted, static_cast<std::uint16_t>(parts.size()), {device.name()});
  if (!ports.ok()) return ports.error();
  OpenPort open{{}, std::make_unique<DpdkWatch>(options, *ports->front(), std::move(shared))};
  for (std::unique_ptr<DpdkPort>& port : *ports) {
    tell(port->remarks());
    const std::size_t lcore = open.shards.size();
    open.shards.push_back(std::make_unique<DpdkShard>(runtime, std::move(port), parts[lcore],
                                                      options, cpu_of(options, lcore)));
  }
  return open;
}

}  // namespace driftlock
