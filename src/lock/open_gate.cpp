#include "src/lock/open_gate.hpp"

#include <xxhash.h>

#include <algorithm>

namespace driftlock {
namespace {

constexpr std::size_t kCountAt = sizeof(wire::Bytes16) - sizeof(std::uint32_t);
constexpr Nanoseconds kFreshNs = 2 * kSecond;  // of an open with a pass, either way

std::uint32_t tail_of(const wire::Bytes16& cookie) {
  return wire::load<std::uint32_t>(&cookie[kCountAt]);
}

wire::Bytes16 with_count(wire::Bytes16 proof, std::uint32_t count) {
  wire::store(&proof[kCountAt], tail_of(proof) ^ count);
  return proof;
}

std::uint64_t digest_of(const OpenGate::Open& open) {
  const wire::Bytes16& nonce = open.request.client_nonce;
  return XXH3_64bits_withSeed(nonce.data(), nonce.size(), open.client_id);
}

Mac sign_address(const SecretKey& key, std::uint64_t client_id, const Endpoint& peer,
                 const wire::Bytes16& nonce, std::int64_t period) {
  struct [[gnu::packed]] {
    std::uint8_t label = 'C';
    std::uint64_t client_id = 0;
    wire::Bytes16 nonce{};
    std::uint32_t ipv4 = 0;
    std::uint16_t udp_port = 0;
    std::int64_t period = 0;
    Ipv6Address ipv6{};
  } message;
  message.client_id = client_id;
  message.nonce = nonce;
  message.ipv4 = peer.ipv4;
  message.ipv6 = peer.ipv6;
  message.udp_port = peer.udp_port;
  message.period = period;
  const std::size_t bytes = sizeof(message) - (peer.is_ipv6() ? 0 : sizeof(message.ipv6));
  return compute_mac(key, {reinterpret_cast<const std::uint8_t*>(&message), bytes});
}

// A pass, in the form that an open carries in its cookie field. It does not cover the UDP port,
// because a client or a NAT may use another port for each node (RFC 9000, section 8.1.3).
wire::Bytes16 pass_of_age(const SecretKey& key, const OpenGate::Open& open, int age) {
  constexpr int kPassShift = 46;  // a pass is good for 19 to 39 hours
  Endpoint host = open.context.peer;
  host.udp_port = 0;
  Mac pass = sign_address(key, open.client_id, host, {},
                          (open.context.now.tai.middle() >> kPassShift) - age);
  std::fill(pass.begin() + sizeof(wire::PassProof), pass.end(), 0);
  return pass;
}

SecretKey pass_key_of(const SecretKey& cluster_secret) {
  return derive_key(cluster_secret, "driftlock v1 pass");
}

}  // namespace

OpenGate::OpenGate(const SecretKey& secret, const SecretKey& cluster_secret,
                   const SessionTable& sessions, std::pmr::memory_resource* memory)
    : secret_(secret),
      pass_key_(pass_key_of(cluster_secret)),
      sessions_(sessions),
      begun_(kRemembered, memory) {}

wire::Bytes16 OpenGate::proof_of_address(const Open& open, int age) const {
  constexpr int kCookieShift = 34;  // a cookie is good for 17 to 34 seconds
  return sign_address(secret_, open.client_id, open.context.peer, open.request.client_nonce,
                      (open.context.now.tai.middle() >> kCookieShift) - age);
}

void OpenGate::set_cluster_secret(const SecretKey& secret) {
  pass_key_ = pass_key_of(secret);
}

wire::PassProof OpenGate::pass_for(const Open& open) const {
  return wire::load<wire::PassProof>(pass_of_age(pass_key_, open, 0).data());
}

bool OpenGate::has_pass(const Open& open, const Duties* duties) const {
  const wire::OpenRequest& request = open.request;
  const bool names_slot = (request.flags & wire::kWithPass) != 0 && request.pass_slot < kSlotCount;
  if (!names_slot || duties == nullptr) return false;
  const SlotDuty& duty = duties->slots[request.pass_slot];
  if (duty.state == DutyState::kForeign || duty.epoch != request.pass_epoch) return false;
  const Nanoseconds now_ns = open.context.now.tai.middle();
  const bool is_fresh = request.pass_time_ns > std::max(forgotten_ns_, now_ns - kFreshNs) &&
                        request.pass_time_ns <= now_ns + kFreshNs;
  return is_fresh && (equal_mac(request.cookie, pass_of_age(pass_key_, open, 0)) ||
                      equal_mac(request.cookie, pass_of_age(pass_key_, open, 1)));
}

wire::Bytes16 OpenGate::cookie_for(const Open& open) const {
  return with_count(proof_of_address(open, 0), static_cast<std::uint32_t>(count_));
}

std::optional<std::uint64_t> OpenGate::begun_since_cookie(const Open& open) const {
  for (const int age : {0, 1}) {
    const wire::Bytes16 proof = proof_of_address(open, age);
    const std::uint32_t then = tail_of(proof) ^ tail_of(open.request.cookie);
    if (equal_mac(open.request.cookie, with_count(proof, then))) {
      return static_cast<std::uint32_t>(count_) - then;
    }
  }
  return std::nullopt;
}

std::optional<std::uint32_t> OpenGate::admit(const Open& open, const Duties* duties) const {
  const std::uint64_t remembered = std::min<std::uint64_t>(count_, kRemembered);
  const std::optional<std::uint64_t> since =
      has_pass(open, duties) ? std::optional(remembered) : begun_since_cookie(open);
  if (!since || *since > remembered) return std::nullopt;
  const std::uint64_t digest = digest_of(open);
  for (std::uint64_t back = 1; back <= remembered; ++back) {
    const Begun& begun = begun_[(count_ - back) % kRemembered];
    if (begun.digest != digest) continue;
    const std::uint32_t index = sessions_.find(begun.session_id);
    if (index != kNil && sessions_.at(index).state == SessionState::kActive &&
        sessions_.at(index).client_id == open.client_id) {
      return index;
    }
    if (back <= *since) return std::nullopt;
  }
  return kNil;
}

void OpenGate::note_begun(const Open& open, std::uint64_t session_id) {
  Begun& oldest = begun_[count_++ % kRemembered];
  forgotten_ns_ = std::max(forgotten_ns_, oldest.pass_time_ns);
  oldest = {digest_of(open), session_id};
  // Record it even if a cookie admitted the open: an earlier, refused copy may be replayed.
  if ((open.request.flags & wire::kWithPass) != 0) {
    oldest.pass_time_ns =
        std::min(Nanoseconds{open.request.pass_time_ns}, open.context.now.tai.middle() + kFreshNs);
  }
}

}  // namespace driftlock
