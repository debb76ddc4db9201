// ReceiveBuffers: one buffer for each thread that is receiving. The joined answers for all request
// slots fit into one, which is too much for a caller's stack. Guarded by the client's mutex.
#pragma once

#include <algorithm>
#include <memory>
#include <vector>

#include "src/wire/wire.hpp"

namespace driftlock::client {

class ReceiveBuffers {
 public:
  using Buffer = std::unique_ptr<std::uint8_t[]>;

  explicit ReceiveBuffers(std::size_t request_slots)
      : bytes_(std::max(request_slots, wire::kWaitSlotsMax) * wire::kDatagramBytesMin) {
    give_back(allocate());  // for the client's thread
    give_back(allocate());  // for a caller
  }

  // Answers that do not fit are dropped, and their requests are sent again.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] Buffer take() {
    if (free_.empty()) return allocate();
    Buffer buffer = std::move(free_.back());
    free_.pop_back();
    return buffer;
  }
  void give_back(Buffer buffer) { free_.push_back(std::move(buffer)); }

 private:
  [[nodiscard]] Buffer allocate() const { return Buffer(new std::uint8_t[bytes_]); }

  std::size_t bytes_;
  std::vector<Buffer> free_;
};

}  // namespace driftlock::client
