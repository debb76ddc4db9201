// SentDatagrams: the last datagrams sent, until their answers: which records each carried, and
// when. Owned by one thread.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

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
  SentDatagram& add(std::uint64_t nonce, const LocalTime& now) {
    SentDatagram& sent = ring_[next_++ % ring_.size()];
    sent = {};
    sent.nonce = nonce;
    sent.moment = {now.local_ns, now.tai_ns};
    return sent;
  }
  [[nodiscard]] SentDatagram* find(std::uint64_t nonce) {
    for (std::size_t age = 1; nonce != 0 && age <= ring_.size(); ++age) {
      SentDatagram& sent = ring_[(next_ - age) % ring_.size()];
      if (sent.nonce == nonce) return &sent;
    }
    return nullptr;
  }
  void forget_opens() {
    for (SentDatagram& sent : ring_) {
      if (sent.opens) sent = {};
    }
  }

 private:
  std::array<SentDatagram, 64> ring_{};
  std::size_t next_ = 0;
};

}  // namespace driftlock::client
