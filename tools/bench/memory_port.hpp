// MemoryPort: a port whose wire is an array: frames lie there in order, are received in bursts and
// answered where they lie. One thread.
#pragma once

#include <algorithm>
#include <vector>

#include "hw/os/tick_counter.hpp"
#include "src/base/assert.hpp"
#include "src/datapath/frame.hpp"
#include "src/datapath/port.hpp"

namespace driftlock::bench {

inline constexpr frame::Interface kNode{
    {0x02, 0, 0, 0, 0, 0x01}, 0x0A000001, wire::kDefaultPort, 0};
inline constexpr frame::Interface kUser{{0x02, 0, 0, 0, 0, 0x02}, 0x0A000002, 40000, 0};

class MemoryPort {
 public:
  explicit MemoryPort(std::size_t frames) : buffers_(frames) {}

  std::uint8_t* payload(std::size_t index) {
    return buffers_[index].data() + kHeadroom + frame::kHeadersBytesMax;
  }
  // Puts the request at payload(index) on the wire.
  void deliver(std::size_t index, std::size_t length) {
    user_.write(payload(index), static_cast<std::uint16_t>(length),
                {kNode.ipv4, kNode.udp_port, kNode.mac}, frame::Checksums::kCompute);
    lengths_[index] = length;
  }
  void start(std::size_t count) {
    next_ = 0;
    end_ = count;
    sent_ = 0;
  }

  std::size_t receive(std::span<Datagram> out) {
    const std::uint64_t now = read_ticks();
    const std::size_t count = std::min(out.size(), end_ - next_);
    for (std::size_t i = 0; i < count; ++i) __builtin_prefetch(payload(next_ + i));
    for (std::size_t i = 0; i < count; ++i, ++next_) {
      std::uint8_t* const begin = payload(next_) - user_.size();
      frame::View view;
      const frame::Refusal refusal = frame::parse(kNode, {begin, user_.size() + lengths_[next_]},
                                                  frame::Ipv4Checksum::kVerify, view);
      DRIFTLOCK_ASSERT(refusal == frame::Refusal::kNone);
      out[i] = {.payload = begin + view.payload_offset,
                .length = view.payload_length,
                .capacity = kBufferBytes,
                .peer = view.peer,
                .stamp = {now, StampSource::kTsc},
                .buffer = &buffers_[next_]};
    }
    return count;
  }
  bool allocate(Datagram&) { return false; }
  void send(std::span<Datagram> datagrams) {
    for (const Datagram& datagram : datagrams) {
      node_.write(datagram.payload, datagram.length, datagram.peer, frame::Checksums::kCompute);
    }
    sent_ += datagrams.size();
  }
  void release(Datagram&) { DRIFTLOCK_ASSERT(false && "nothing is dropped here"); }
  [[nodiscard]] std::size_t sent() const { return sent_; }

 private:
  static constexpr std::size_t kHeadroom = 128;
  static constexpr std::size_t kBufferBytes = 2176;  // as an mbuf's
  struct alignas(64) Buffer : std::array<std::uint8_t, kBufferBytes> {};

  std::vector<Buffer> buffers_;
  std::vector<std::size_t> lengths_ = std::vector<std::size_t>(buffers_.size());
  frame::HeaderWriter node_{kNode};
  frame::HeaderWriter user_{kUser};
  std::size_t next_ = 0;
  std::size_t end_ = 0;
  std::size_t sent_ = 0;
};

}  // namespace driftlock::bench
