#include "tests/sim/simulator/network.hpp"
#include "src/wire/wire.hpp"

namespace driftlock::sim {

template <typename Each>
void Network::each_link(const Fault& fault, Each&& each) {
  for (std::size_t i = 0; i < links_.size(); ++i) {
    const bool client = fault.target < 0 || static_cast<std::size_t>(fault.target) == i / nodes_;
    const bool node = fault.node < 0 || static_cast<std::size_t>(fault.node) == i % nodes_;
    if (client && node) each(links_[i]);
  }
}

void Network::begin(const Fault& fault) {
  each_link(fault, [&](Link& link) { link.faults.push_back(fault); });
}

void Network::end(const Fault& fault) {
  each_link(fault, [&](Link& link) {
    std::erase_if(link.faults, [&](const Fault& each) {
      return each.kind == fault.kind && each.from_ns == fault.from_ns && each.size == fault.size;
    });
  });
}

bool Network::strikes(const Link& link, FaultKind kind) {
  bool struck = false;
  for (const Fault& fault : link.faults) {
    if (fault.kind == kind && random_.chance(fault.size)) struck = true;
  }
  if (struck) count(kind);
  return struck;
}

bool Network::cut(const Link& link, bool to_node) {
  for (const Fault& fault : link.faults) {
    const bool both = fault.kind == FaultKind::kPartition;
    if (!both && (fault.kind != FaultKind::kOneWay || fault.way == to_node)) continue;
    count(fault.kind);
    return true;
  }
  return false;
}

Nanoseconds Network::delay(const Link& link, bool to_node) {
  Nanoseconds total = base_delay_ns_ / 2 + random_.exponential(base_delay_ns_ / 2);
  for (const Fault& fault : link.faults) {
    const auto size = static_cast<Nanoseconds>(fault.size);
    if (fault.kind == FaultKind::kDelay) {
      total += random_.chance(0.5) ? size : random_.exponential(size / 2);
      count(fault.kind);
    } else if (fault.kind == FaultKind::kReordering && random_.chance(0.5)) {
      total += random_.between(0, size);
      count(fault.kind);
    } else if (fault.kind == (to_node ? FaultKind::kPeerHeld : FaultKind::kGrantMoved)) {
      const Nanoseconds left_ns = fault.until_ns - events_.now_ns();
      total = std::max(total, left_ns + random_.exponential(2 * base_delay_ns_));
    }
  }
  return total;
}

void Network::tamper(Packet& packet) {
  packet.tampered = true;
  if (random_.chance(0.1)) {
    packet.bytes.resize(random_.below(packet.bytes.size()));
    return;
  }
  const std::uint64_t flips = 1 + random_.below(3);
  std::vector<std::uint8_t> before = packet.bytes;
  for (std::uint64_t i = 0; i < flips; ++i) {
    packet.bytes[random_.below(packet.bytes.size())] ^=
        static_cast<std::uint8_t>(1U << random_.below(8));
  }
  if (packet.bytes == before) packet.bytes[0] ^= 1;
}

void Network::deliver(Packet packet, Nanoseconds delay_ns) {
  const Deliver& deliver = packet.to_node ? to_node_ : to_client_;
  events_.after(delay_ns,
                [&deliver, packet = std::move(packet)]() mutable { deliver(std::move(packet)); });
}

// What is rare is kept and sent again as often as what is common, and mostly beside its like: an
// old hand-over in the middle of a new one.
void Network::eavesdrop(Link& link, const Packet& packet) {
  constexpr std::size_t kKept = 16;
  std::vector<Packet>& alike = link.heard[*wire::record(packet.bytes.data(), 0)];
  const bool rare = alike.size() < kKept;
  if (rare) alike.push_back(packet);
  if (!strikes(link, FaultKind::kEavesdropper)) return;
  if (!rare) alike[random_.below(kKept)] = packet;
  const auto any = static_cast<std::ptrdiff_t>(random_.below(link.heard.size()));
  const std::vector<Packet>& from =
      random_.chance(0.5) ? alike : std::next(link.heard.begin(), any)->second;
  const Packet& again = from[random_.below(from.size())];
  deliver(again, random_.spread(kMicrosecond, 100 * kMillisecond));
}

void Network::send(Packet packet) {
  ++totals_.datagrams;
  if (packet.node >= nodes_) {
    return events_.violate(
        "address",
        "a datagram goes to " + address_text(node_endpoint(packet.node)) + ", where no node is");
  }
  packet.number = sent_++;
  Link& link = links_[packet.client * nodes_ + packet.node];
  if (packet.bytes.size() > sizeof(wire::Header)) eavesdrop(link, packet);
  if (cut(link, packet.to_node) || strikes(link, FaultKind::kLoss)) return;
  if (strikes(link, FaultKind::kDuplication)) deliver(packet, delay(link, packet.to_node));
  if (strikes(link, FaultKind::kReplay)) {
    deliver(packet, random_.spread(10 * kMillisecond, 10 * kSecond));
  }
  // An error is not signed, and a restart causes many. A copy arrives after the next session began.
  if (delays_errors_ && packet.bytes.size() == wire::kErrorBytes && random_.chance(0.5)) {
    count(FaultKind::kReplay);
    deliver(packet, random_.spread(5 * kMillisecond, kSecond));
  }
  if (strikes(link, FaultKind::kCorruption)) tamper(packet);
  const Nanoseconds delay_ns = delay(link, packet.to_node);
  deliver(std::move(packet), delay_ns);
}

}  // namespace driftlock::sim
