#include <net/if.h>
#include <sched.h>

#include "hw/net/socket_port.hpp"
#include "hw/os/control_group.hpp"
#include "hw/os/interface.hpp"
#include "hw/os/monotonic_time.hpp"
#include "src/node/lcore/busy_spell.hpp"
#include "src/node/lcore/quiet_spell.hpp"
#include "src/node/lcore/shard_thread.hpp"
#include "src/node/lcore/socket_stamps.hpp"

namespace driftlock {
namespace {

// How long an idle loop sleeps at most. With sessions, leases and deadlines must be noticed;
// without any, only the order to stop.
constexpr Nanoseconds kSleepServingNs = kMillisecond;
constexpr Nanoseconds kSleepAloneNs = 20 * kMillisecond;

class SocketShard final : public Shard {
 public:
  SocketShard(std::unique_ptr<SocketPort> port, std::size_t buffers, const ShardParts& parts,
              std::int64_t cpu, const SocketAddress& address, std::shared_ptr<SocketStamps> stamps,
              const Options::Port& options)
      : port_(std::move(port)),
        address_(address.with_port(port_->udp_port()).text()),
        stamps_(std::move(stamps)),
        thread_(*port_, buffers, parts, cpu),
        quiet_(options.idle_after_us),
        // Who has used its quota up is stopped for the rest of the period.
        polls_while_busy_(options.poll_while_busy && !has_cpu_quota()) {}

  [[nodiscard]] Status start() override {
    return thread_.start([] { return done(); }, [this] { rest(); }, [] {});
  }
  void stop() override { thread_.stop(); }
  void ask(EngineTask& task) override { thread_.ask(task); }
  void wake() override { port_->wake(); }
  [[nodiscard]] bool order(const SessionOrder& order) override { return thread_.order(order); }
  [[nodiscard]] bool next_outcome(OrderOutcome& outcome) override {
    return thread_.next_outcome(outcome);
  }
  void calibrate() override {
    if (!stamps_) return;
    const Result<ClockSample> read = stamps_->read();
    if (!read.ok()) return;
    port_->hardware_clock_sample(static_cast<std::uint64_t>(read->tai_ns),
                                 read->ticks_before + (read->ticks_after - read->ticks_before) / 2);
  }

  [[nodiscard]] PortFigures figures() const override {
    const SocketPortCounters& counters = port_->counters();
    PortFigures figures;
    figures.received = counters.received.read();
    figures.sent = counters.sent.read();
    figures.send_drops = counters.send_drops.read();
    figures.receive_drops = counters.receive_drops.read();
    figures.no_buffer = counters.no_buffer.read();
    figures.stamps_out_of_range = counters.stamps_out_of_range.read();
    figures.shed_upkeep = thread_.backlog().shed_upkeep.read();
    figures.shed_new_work = thread_.backlog().shed_new_work.read();
    return figures;
  }
  [[nodiscard]] std::string address() const override { return address_; }
  [[nodiscard]] const char* stamp_source() const override {
    return to_string(stamps_ && stamps_->are_on() ? StampSource::kHardware
                                                  : StampSource::kSoftware);
  }

 private:
  // After a poll that found nothing.
  void rest() {
    if (!quiet_.has_lasted(port_->counters().received.read())) return;
    if (polls_while_busy_ && busy_.begins_or_lasts(port_->counters().sent.read(), monotonic_ns())) {
      sched_yield();  // the client may be waiting for this very processor
      return busy_.resume(monotonic_ns());
    }
    static_cast<void>(port_->wait(thread_.serves_anyone() ? kSleepServingNs : kSleepAloneNs));
  }

  const std::unique_ptr<SocketPort> port_;
  const std::string address_;
  const std::shared_ptr<SocketStamps> stamps_;  // null: the kernel's
  ShardThread<SocketPort> thread_;
  QuietSpell quiet_;
  const bool polls_while_busy_;
  BusySpell busy_;
};

// A socket serves again by itself when its address comes back, on whichever interface.
class SocketWatch final : public PortWatch {
 public:
  SocketWatch(const Endpoint& own, std::shared_ptr<SocketStamps> stamps)
      : own_(own), follows_link_(kernel_has_address(own)), stamps_(std::move(stamps)) {}

  [[nodiscard]] Status turn() override {
    if (follows_link_) note_link(has_link(interface_with_address(own_)), host_text(own_));
    if (stamps_) stamps_->keep_on();
    return done();
  }

 private:
  const Endpoint own_;
  const bool follows_link_;  // not where it listens everywhere
  const std::shared_ptr<SocketStamps> stamps_;
};

}  // namespace

template class FastPath<Backlog<SocketPort>, NodeClock, ShardObserver>;

Result<OpenPort> make_socket_shards(const Options::Port& options,
                                    std::span<const ShardParts> parts) {
  SocketPortOptions wanted;
  wanted.addresses = parse_addresses(options.address);
  const SocketAddress first = wanted.addresses.front();
  if (first.is_ipv6() && first.is_any())
    wanted.addresses.emplace(wanted.addresses.begin());  // 0.0.0.0 too
  wanted.udp_port = static_cast<std::uint16_t>(options.udp_port);
  wanted.buffers = static_cast<std::uint32_t>(options.buffers);
  wanted.traffic_class = traffic_class_of(options);
  std::shared_ptr<SocketStamps> stamps;
  const std::string interface = interface_with_address(first.endpoint());
  if (options.stamps != "off" && (first.is_any() || !interface.empty()))
    stamps = SocketStamps::open(interface);
  if (stamps) wanted.stamping_interface = if_nametoindex(stamps->interface().c_str());
  OpenPort open{{}, std::make_unique<SocketWatch>(first.endpoint(), stamps)};
  for (const ShardParts& each : parts) {
    Result<std::unique_ptr<SocketPort>> port = SocketPort::open(wanted);
    if (!port.ok()) return port.error();
    wanted.udp_port = static_cast<std::uint16_t>((*port)->udp_port() + 1);
    open.shards.push_back(std::make_unique<SocketShard>(std::move(port).value(), wanted.buffers,
                                                        each, cpu_of(options, open.shards.size()),
                                                        first, stamps, options));
  }
  return open;
}

}  // namespace driftlock
