// Addresses as text, a host's frames beside its datagrams, and the words that name owners.
#include <arpa/inet.h>
#include <gtest/gtest.h>

#include "hw/os/socket_address.hpp"
#include "src/client/routing/owner_addresses.hpp"
#include "src/datapath/ip_host.hpp"

namespace driftlock {
namespace network_test {

Endpoint host(const std::string& text) {
  return parse_addresses(text).at(0).endpoint();
}

frame::Interface station(std::uint8_t number) {
  const std::string last = std::to_string(number);
  return {
      {2, 0, 0, 0, 0, number}, host("10.0.0." + last).ipv4, 4780, 5, host("fd00::" + last).ipv6};
}

std::optional<frame::NeighbourMessage> read(const frame::ControlFrame& sent) {
  return frame::read_neighbour_message(station(1), {sent.bytes.data(), sent.size});
}

TEST(AddressText, IsAsTheCLibraryWritesItWhereverTheZerosAre) {
  for (unsigned groups = 1; groups < 256; ++groups) {
    if (groups % 64 == 0) continue;  // the library writes ::/96 with dots
    Endpoint endpoint;
    for (std::size_t i = 0; i < 8; ++i) endpoint.ipv6[2 * i] = (groups >> i & 1) != 0 ? 0xA : 0;
    std::array<char, INET6_ADDRSTRLEN> text{};
    ASSERT_EQ(host_text(endpoint),
              inet_ntop(AF_INET6, endpoint.ipv6.data(), text.data(), text.size()));
  }
}

TEST(AddressText, AListHasOneOfEachFamily) {
  EXPECT_EQ(host_addresses("[fd00::1] , 10.0.0.1"),
            (HostAddresses{0x0A000001, host("fd00::1").ipv6}));
  EXPECT_EQ(host("::ffff:10.0.0.1"), host("10.0.0.1"));
  for (const char* wrong :
       {"", "10.0.0.1,", "10.0.0.1,10.0.0.2", "::1,::2", "node", "[10.0.0.1]"}) {
    EXPECT_TRUE(parse_addresses(wrong).empty()) << wrong;
  }
}

TEST(Neighbours, ASolicitationCountsOnlyWholeAndFromTheLink) {
  const frame::ControlFrame asked = frame::solicitation(station(2), host("fd00::1"));
  EXPECT_TRUE(read(asked).value().solicits_us);
  EXPECT_FALSE(read(frame::solicitation(station(2), host("fd00::3"))).value().solicits_us);
  for (frame::ControlFrame cut = asked; cut.size-- > 0;) EXPECT_FALSE(read(cut)) << cut.size;
  constexpr std::size_t kLengthAt = frame::kEthernetBytes + frame::kVlanBytes + 4;
  for (std::size_t at = kLengthAt; at < asked.size; ++at) {  // the hop limit among them
    frame::ControlFrame damaged = asked;
    damaged.bytes[at] ^= 1;
    EXPECT_FALSE(read(damaged)) << at;
  }
}

TEST(IpHost, SendsByTheGatewayWhatIsOutsideItsNetwork) {
  IpHost self(station(1), {host_addresses("10.0.0.9,fd00::9"), 23, 63});
  EXPECT_EQ(self.silent_gateways().size(), 2U);
  EXPECT_EQ(self.routed(host("10.0.2.0")).mac, frame::MacAddress{});
  EXPECT_TRUE(self.hear(read(frame::gratuitous_arp(station(9))).value()));
  EXPECT_TRUE(self.hear(read(frame::advertisement(station(9), {})).value()));
  EXPECT_TRUE(self.silent_gateways().empty());
  for (const char* far : {"10.0.2.0", "fd00:0:0:2::1"})
    EXPECT_EQ(self.routed(host(far)).mac, station(9).mac) << far;
  for (const char* near : {"10.0.1.255", "fd00:0:0:1::1", "fe80::1"})
    EXPECT_EQ(self.routed(host(near)).mac, frame::MacAddress{}) << near;
}

TEST(IpHost, TakesNeitherItsOwnFramesNorASharedAddressForAConflict) {
  IpHost self(station(1), {.shares_ipv6 = true});
  frame::Interface rival = station(1);
  rival.mac = station(7).mac;
  EXPECT_FALSE(self.hear(read(frame::gratuitous_arp(station(1))).value()));
  EXPECT_TRUE(self.hear(read(frame::advertisement(rival, {})).value()));
  EXPECT_TRUE(self.take_conflicts().empty());
  EXPECT_FALSE(self.hear(read(frame::gratuitous_arp(rival)).value()));
  EXPECT_EQ(self.take_conflicts().at(0).mac, rival.mac);
  EXPECT_TRUE(self.take_conflicts().empty());
}

TEST(IpHost, AnswersTheOtherEndOfATapDevice) {
  IpHost self(station(1), {});
  frame::Interface kernel = station(2);
  kernel.mac = station(1).mac;
  EXPECT_TRUE(self.hear(read(frame::solicitation(kernel, host("10.0.0.1"))).value()));
  EXPECT_FALSE(self.hear(read(frame::solicitation(station(1), host("10.0.0.1"))).value()));
}

TEST(OwnerAddresses, KeepToTheFamilyThatAnswered) {
  const std::uint64_t both = wire::endpoint_word(0x0A000001, 4780);
  const std::uint64_t ipv6_alone = wire::endpoint_word(wire::kStandInNetwork + 2, 4780);
  for (const bool by_ipv6 : {false, true}) {
    client::OwnerAddresses addresses;
    addresses.prefer_family_of(host(by_ipv6 ? "fd00::1" : "10.0.0.1"));
    EXPECT_EQ(addresses.knows(both), !by_ipv6);
    EXPECT_FALSE(addresses.knows(ipv6_alone));
    addresses.learn(both, host("fd00::1").ipv6);
    addresses.learn(ipv6_alone, host("fd00::2").ipv6);
    addresses.learn(both, std::nullopt);  // an older node's map takes nothing away
    EXPECT_EQ(address_text(addresses.endpoint(both)), by_ipv6 ? "[fd00::1]:4780" : "10.0.0.1:4780");
    EXPECT_EQ(address_text(addresses.endpoint(ipv6_alone)), "[fd00::2]:4780");
    for (const std::uint64_t word : {both, ipv6_alone})
      EXPECT_EQ(addresses.word(addresses.endpoint(word)), word);
  }
}

}  // namespace network_test
}  // namespace driftlock
