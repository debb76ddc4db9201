// PipedCore: the core of a client in another language, run by a child process in simulated time.
// Each thread has one child, which serves all its clients.
//
// A request is one line, `CLIENT LOCAL_NS TAI_NS VERB ...`. Bytes are hexadecimal, and an endpoint
// is its wire::endpoint_word(). A hold's handle is its first token.
//
//   open KEY ID SEED SLOTS TERM_NS LOCK_DELAY_MS EARLY_GRANTS DRIFT_PPM RESUME_NS ENDPOINT...
//   submit NUMBER OP WAIT_NS PATIENCE_NS HANDLE STANDING ASKS_YIELD
//       KEY,NAMESPACE,MODE,PERMITS,PERMITS_MAX... [ITEMS]
//   store NUMBER OP PATIENCE_NS TOKEN ARGUMENT KEY,NAMESPACE,0,0,0 [TEXT]
//   cancel NUMBER | receive BYTES | step | close | reseed SEED
//
// The answer has any number of the first five lines, and ends with the sixth.
//
//   done NUMBER STATUS IS_LOCAL SENDINGS TOKEN...   STATUS -1: no answer
//   told RECORD [TEXT]                              the answer to the `store` that is done
//   item KEY                                        of the `submit` with ITEMS that is done
//   send ENDPOINT BYTES
//   hold HANDLE UNTIL_NS                            0: it has ended
//   wake LOCAL_NS IS_OPEN IS_CLOSED IS_IDLE
#pragma once

#include <deque>
#include <istream>
#include <map>
#include <string>

#include "tests/sim/simulator/client_core.hpp"
#include "tests/sim/simulator/events.hpp"

namespace driftlock::sim {

class PipedCore final : public ClientCore {
 public:
  PipedCore(Events& events, std::string command, const client::SessionOptions& options,
            std::uint32_t seed, std::vector<Endpoint> servers, std::uint32_t process)
      : process_(process),
        options_(options),
        events_(events),
        command_(std::move(command)),
        seed_(seed),
        servers_(std::move(servers)) {}

  void open(Time now) override;
  void close(Time now) override { ask(now, "close"); }
  client::OperationId submit(const client::Operation& operation, Time now,
                             client::Sending sending) override;
  void reseed(std::uint32_t seed, Time now) override { ask(now, "reseed " + std::to_string(seed)); }
  void cancel(client::OperationId id, Time now) override {
    ask(now, "cancel " + std::to_string(id));
  }
  bool receive(const Endpoint& from, std::span<const std::uint8_t> datagram, Time now) override;
  std::size_t next_datagram(Time now, std::span<std::uint8_t> out, Endpoint& to) override;
  bool next_completion(client::Completion& completion) override;
  bool next_event(client::Event& event) override;
  [[nodiscard]] Nanoseconds wake_at() const override { return wake_ns_; }
  [[nodiscard]] bool is_open() const override { return is_open_; }
  [[nodiscard]] bool is_closed() const override { return is_closed_; }
  [[nodiscard]] bool idle() const override { return is_idle_; }

 private:
  struct Asked {
    wire::Op op = wire::Op::kNone;
    std::uint64_t handle = 0;
  };

  void ask(Time now, const std::string& request);
  void take_completion(std::istream& words);
  void take_answer(std::istream& words);
  [[nodiscard]] std::shared_ptr<client::LeaseView> new_lease() const;
  void take_hold(std::istream& words);

  std::uint32_t process_;  // CLIENT in a request
  client::SessionOptions options_;
  Events& events_;
  std::string command_;
  std::uint32_t seed_;
  std::vector<Endpoint> servers_;
  client::OperationId last_id_ = 0;
  std::map<client::OperationId, Asked> asked_;
  std::map<std::uint64_t, std::uint64_t> handles_;                      // by token
  std::map<std::uint64_t, std::shared_ptr<client::LeaseView>> leases_;  // by handle
  std::map<std::uint64_t, std::shared_ptr<client::LockView>> locks_;    // likewise
  std::deque<client::Completion> completions_;
  std::deque<std::pair<std::uint64_t, std::string>> datagrams_;
  Nanoseconds wake_ns_ = kNever;
  bool is_open_ = false;
  bool is_closed_ = false;
  bool is_idle_ = false;
  bool has_told_closed_ = false;
};

}  // namespace driftlock::sim
