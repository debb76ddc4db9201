// Opening: the exchange by which a session begins, and its retries. Owned by one thread.
//
// With a pass from another node of the cluster, an open needs no cookie and carries an acquire, so
// the first answer of a new owner is the lock. A client's first open may ask for the slot map
// instead, which then arrives with the cookie and a pass.
//
// Invariant: that acquire is the only flight until the session is open, and ends with its attempt.
#pragma once

#include <algorithm>
#include <optional>
#include <span>

#include "src/client/session/handshake.hpp"
#include "src/client/session/opening_pace.hpp"
#include "src/client/session/sender.hpp"

namespace driftlock::client {

class Opening {
 public:
  Opening(SessionContext& session, Locking& locking, Sender& sender)
      : session_(session), locking_(locking), sender_(sender) {}

  // Does nothing if an opening is under way.
  void start(const LocalTime& now);
  void use_pass(const Pass& pass) {
    pass_ = pass;
    service_ = pass.service;
  }
  void ask_for_map() { wants_map_ = true; }
  void stop() { is_active_ = false; }
  // Abandons the session that the node has opened, and tries again after a pause.
  void postpone(const LocalTime& now) {
    begin_attempt(now);
    next_send_ns_ = now.local_ns + session_.hurried(options_.retry_max_ns);
  }
  // Goes on with a new handshake, after a change of the options.
  void begin_again(const LocalTime& now) {
    if (is_active_) begin_attempt(now);
    if (tries_ != 0) hurry(now);
  }
  // Sends the open again now, without backoff.
  void hurry(const LocalTime& now) {
    if (is_active_) next_send_ns_ = std::min(next_send_ns_, now.local_ns);
    tries_ = 0;
  }
  // Slows the next opening down if sessions keep ending early.
  void note_lost_session(const LocalTime& now) { pace_.lost(now.local_ns); }

  [[nodiscard]] std::size_t write(const LocalTime& now, std::span<std::uint8_t> out);
  // Takes an authentic answer to the open that was sent at `sent_ns`. Returns the new session's
  // channel if the node has opened one.
  [[nodiscard]] std::optional<Channel> receive(const wire::OpenReply& reply,
                                               const wire::Header& header, Nanoseconds sent_ns,
                                               const LocalTime& now);
  // Ends the opening, and sets up the request slots. True if the open carried a pass that counts.
  bool complete(const wire::OpenReply& reply, const LocalTime& now);

  [[nodiscard]] bool is_active() const { return is_active_; }
  // How many opens were sent before this handshake got its cookie; 0 without a cookie. If the first
  // open was answered, its repeats do not count.
  [[nodiscard]] std::uint32_t opens_for_cookie() const {
    return is_active_ ? opens_for_cookie_ : 0;
  }
  [[nodiscard]] Nanoseconds wake_at() const { return is_active_ ? next_send_ns_ : kNever; }
  // That of the last cookie or pass; see wire::CookieReply.
  [[nodiscard]] std::uint64_t service() const { return service_; }
  [[nodiscard]] std::optional<wire::Status> refusal() const { return refusal_; }

 private:
  void begin_attempt(const LocalTime& now);
  void refuse(wire::Status status, const LocalTime& now);
  // Both return the number of records in the datagram.
  std::size_t add_map_request(wire::OpenRequest& request, std::span<std::uint8_t> out);
  std::size_t show_pass(wire::OpenRequest& request, std::span<std::uint8_t> out,
                        const LocalTime& now);
  void drop_pass(const LocalTime& now);

  SessionContext& session_;
  Locking& locking_;
  Sender& sender_;
  SessionOptions& options_ = session_.options;
  Flights& flights_ = session_.flights;

  OpeningPace pace_;
  Handshake handshake_;
  std::optional<Pass> pass_;
  std::optional<wire::Status> refusal_;
  std::uint64_t service_ = 0;
  Nanoseconds next_send_ns_ = 0;
  Nanoseconds first_sent_ns_ = kLongAgo;  // of the opens since the last cookie
  std::uint32_t opens_since_cookie_ = 0;
  std::uint32_t opens_for_cookie_ = 0;
  std::uint32_t tries_ = 0;
  std::uint32_t refusals_ = 0;
  bool is_active_ = false;
  bool wants_map_ = false;
  bool has_asked_for_map_ = false;  // in this attempt
};

}  // namespace driftlock::client
