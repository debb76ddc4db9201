// ClientCore: the state machine under a simulated program. The methods are those of
// client::ClusterCore.
#pragma once

#include "src/client/routing/cluster_core.hpp"

namespace driftlock::sim {

class ClientCore {
 public:
  using Time = const client::LocalTime&;

  virtual ~ClientCore() = default;
  virtual void open(Time now) = 0;
  virtual void close(Time now) = 0;
  virtual client::OperationId submit(const client::Operation& operation, Time now,
                                     client::Sending sending) = 0;
  // From now on the kernel gives other random numbers. The library's core asks its options for
  // them.
  virtual void reseed(std::uint32_t /*seed*/, Time /*now*/) {}
  virtual void cancel(client::OperationId id, Time now) = 0;
  // True if the core took the datagram for genuine.
  virtual bool receive(const Endpoint& from, std::span<const std::uint8_t> datagram, Time now) = 0;
  virtual std::size_t next_datagram(Time now, std::span<std::uint8_t> out, Endpoint& to) = 0;
  virtual bool next_completion(client::Completion& completion) = 0;
  virtual bool next_event(client::Event& event) = 0;
  [[nodiscard]] virtual Nanoseconds wake_at() const = 0;
  [[nodiscard]] virtual bool is_open() const = 0;
  [[nodiscard]] virtual bool is_closed() const = 0;
  [[nodiscard]] virtual bool idle() const = 0;
  [[nodiscard]] virtual std::optional<Will> will() const { return std::nullopt; }
};

class LibraryCore final : public ClientCore {
 public:
  LibraryCore(const client::SessionOptions& options, const SecretKey& seed,
              const std::vector<Endpoint>& servers, bool defers)
      : core_(options, seed, servers), defers_(defers) {}

  void open(Time now) override { core_.open(now); }
  void close(Time now) override { core_.close(now); }
  client::OperationId submit(const client::Operation& operation, Time now,
                             client::Sending sending) override {
    if (defers_) {
      if (const auto id = core_.defer(operation, now.local_ns)) return *id;
    }
    return core_.submit(operation, now, sending);
  }
  void cancel(client::OperationId id, Time now) override { core_.cancel(id, now); }
  bool receive(const Endpoint& from, std::span<const std::uint8_t> datagram, Time now) override {
    const std::uint64_t before = core_.counters().received;
    core_.receive(from, datagram, now);
    return core_.counters().received != before;
  }
  std::size_t next_datagram(Time now, std::span<std::uint8_t> out, Endpoint& to) override {
    return core_.next_datagram(now, out, to);
  }
  bool next_completion(client::Completion& completion) override {
    return core_.next_completion(completion);
  }
  bool next_event(client::Event& event) override { return core_.next_event(event); }
  [[nodiscard]] Nanoseconds wake_at() const override { return core_.wake_at(); }
  [[nodiscard]] bool is_open() const override { return core_.is_open(); }
  [[nodiscard]] bool is_closed() const override { return core_.is_closed(); }
  [[nodiscard]] bool idle() const override { return core_.idle(); }
  [[nodiscard]] std::optional<Will> will() const override { return core_.will(); }

 private:
  client::ClusterCore core_;
  const bool defers_;  // as a program does that begins many operations
};

}  // namespace driftlock::sim
