// SentDatagrams: the last datagrams sent, until their answers: which records each carried, and
// when. Owned by one thread.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <vector>

#include "src/client/operation.hpp"
#include "src/client/session/session_lease.hpp"

namespace driftlock::client {

struct SentDatagram {
  std::uint64_t nonce = 0;  // 0 = free
  Moment moment;
  bool opens = false;
  std::array<OperationId, wire::kOpsMax> records{};
};

class SentDatagrams {
 public:
  // An answer to a datagram that is no longer kept tells neither the time nor a query's result.
  void make_room_for(std::size_t count) {
    if (count <= ring_.size()) return;
    std::rotate(ring_.data(), &ring_[wrap(next_)], ring_.data() + ring_.size());
    next_ = ring_.size();
    ring_.resize(std::bit_ceil(count));
  }
  SentDatagram& add(std::uint64_t nonce, const LocalTime& now) {
    SentDatagram& sent = ring_[wrap(next_++)];
    sent = {};
    sent.nonce = nonce;
    sent.moment = {now.local_ns, now.tai_ns};
    return sent;
  }
  [[nodiscard]] SentDatagram* find(std::uint64_t nonce) {
    for (std::size_t age = 1; nonce != 0 && age <= ring_.size(); ++age) {
      SentDatagram& sent = ring_[wrap(next_ - age)];
      if (sent.nonce == nonce) return &sent;
    }
    return nullptr;
  }
  void forget_all() { std::ranges::fill(ring_, SentDatagram{}); }
  void forget_opens() {
    for (SentDatagram& sent : ring_) {
      if (sent.opens) sent = {};
    }
  }

 private:
  [[nodiscard]] std::size_t wrap(std::size_t index) const { return index & (ring_.size() - 1); }

  std::vector<SentDatagram> ring_ = std::vector<SentDatagram>(64);  // size: a power of two
  std::size_t next_ = 0;
};

}  // namespace driftlock::client
