// RenewalPolicy: watches the sessions of one lcore for silence, and says what to do about it, in
// increasing force: a request to renew at low priority, one at normal priority, then marking the
// session as suspect (kFail). Owned by the predictor thread; orders go to the lcore by a ring,
// whose Engine decides what is allowed. Pure: time is an argument.
//
// A watch is kCalm until the silence is longer than an ordinary one of this client
// (AdaptiveLiveness), or the client is suspect. Anything heard makes it calm again. A pause cannot
// be told from a death, so no term is ever changed, and a client that chose its own term never gets
// kFail. Such a client is asked to renew after a seventh of the term, and so survives a pause of
// four fifths. Mode `shadow` makes the same decisions as a dry run.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>
#include <vector>

#include "src/base/token_bucket.hpp"
#include "src/lock/namespaces.hpp"
#include "src/lock/session_order.hpp"
#include "src/predict/adaptive_liveness.hpp"
#include "src/predict/profile.hpp"
#include "src/predict/score.hpp"

namespace driftlock {

struct RenewalOptions {
  PredictionMode mode = PredictionMode::kShadow;
  double silence_rate = 1e-3;  // the share of ordinary silences that may be taken for suspect
  // A silence may exceed the usual one by at least this much.
  Nanoseconds floor_ns = 50 * kMillisecond;
  Nanoseconds patience_ns = 100 * kMillisecond;  // least wait for the answer to a request to renew
  double client_per_second = 1.0;                // requests to renew, to one client
  double total_per_second = 1000.0;
  // If this share of at least self_clients clients is suspect at once, the node suspects itself.
  // With that many clients, none gets kFail until another one has been heard.
  float self_share = 0.5F;
  std::uint32_t self_clients = 8;
  Nanoseconds interval_ns = 25 * kMillisecond;  // between two turns
};

// What came of an action.
enum class RenewalOutcome : std::uint8_t {
  kAnswered,    // heard within patience_ns
  kUnanswered,  // so the next step was due
  kRecovered,   // heard after kFail and before its lease ended: a false alarm
  kExpired,     // its lease ran out after kFail: a true alarm
  kGone,        // the session was closed meanwhile
  kDeclined,    // the Engine saw no reason: it holds nothing, or its namespaces want less
};
inline constexpr std::size_t kRenewalOutcomes = 6;
const char* to_string(RenewalOutcome outcome);
const char* to_string(OrderKind kind);

// One action and its outcome, for the log.
struct RenewalRecord {
  std::uint64_t session_id = 0;
  std::uint64_t client_id = 0;
  OrderKind action = OrderKind::kAskLow;
  RenewalOutcome outcome = RenewalOutcome::kAnswered;
  bool rehearsal = false;
  Nanoseconds silence_ns = 0;  // when the action was taken
  Nanoseconds took_ns = 0;     // from there to the outcome
  float strangeness = 0.0F;
  std::uint32_t revoked = 0;
};

struct RenewalSummary {
  // By action; [1] counts dry runs.
  std::array<std::array<std::uint64_t, 2>, kOrderKinds> actions{};
  std::array<std::array<std::uint64_t, kRenewalOutcomes>, kOrderKinds> outcomes{};
  std::uint64_t out_of_budget = 0;
  std::uint64_t self_suspicions = 0;  // how often the node began to suspect itself
  std::uint64_t pauses = 0;           // of the node itself; they do not count as a client's silence
  std::uint64_t revoked = 0;          // locks that changed hands by `revoke=silent`
  bool self_suspect = false;
  std::array<std::uint32_t, 4> stages{};  // sessions now, by stage
  double term_mean_s = 0.0;               // of the sessions watched

  // Adds another lcore's summary. The node is suspect if any lcore is.
  void add(const RenewalSummary& other);
};

class RenewalPolicy {
 public:
  RenewalPolicy(std::size_t sessions_max, const RenewalOptions& options);

  void set_mode(PredictionMode mode);
  [[nodiscard]] PredictionMode mode() const { return options_.mode; }

  // Scans every session; call it each interval_ns. send(const SessionOrder&) returns false if the
  // ring is full, and the order then counts as lost.
  template <typename Send>
  void turn(const ProfileTable& profiles, Nanoseconds now_ns, const Send& send) {
    begin_turn(now_ns);
    ProfileGlance glance;
    const std::size_t places = std::min(watches_.size(), profiles.reached());
    for (std::size_t i = 0; i < places; ++i) {
      look(i, profiles.glance(i, glance) ? &glance : nullptr, now_ns);
    }
    end_turn();
    for (const SessionOrder& order : orders_) static_cast<void>(send(order));
    // Last, so that a full ring loses these, which are repeated.
    for (const SessionOrder& order : term_orders_) static_cast<void>(send(order));
    orders_.clear();
    term_orders_.clear();
  }
  // Takes the last scores of all sessions. Suspects are asked to renew at the next turn.
  void take_scores(std::span<const ClientScore> scores);
  // Clients that are about to fail are asked to step down at the next turn.
  void take_failing(std::span<const ClientScore> scores);
  void take_outcome(const OrderOutcome& outcome, Nanoseconds now_ns);

  // How the session has answered since the last call.
  [[nodiscard]] Conduct take_conduct(std::size_t index, std::uint64_t session_id);

  [[nodiscard]] const RenewalSummary& summary() const { return summary_; }
  [[nodiscard]] std::vector<RenewalRecord> take_records();

 private:
  enum class Stage : std::uint8_t { kCalm, kAskedLow, kAskedNormal, kFailed };
  struct Watch {
    std::uint64_t session_id = 0;
    AdaptiveLiveness liveness;
    Nanoseconds heard_ns = 0;
    Nanoseconds lease_end_ns = 0;
    Nanoseconds term_ns = 0;
    Nanoseconds renew_ns = kNever;   // when a seventh of the term is used up
    Nanoseconds decide_ns = kNever;  // the next deadline of this silence
    Nanoseconds acted_ns = 0;        // the last action
    Nanoseconds asked_ns = 0;        // time of the first unanswered request
    TokenBucket budget;
    float answer_us = 0.0F;     // mean time to answer a request
    float slowest_us = 0.0F;    // of the answers since take_conduct()
    float strangeness = 0.0F;   // of the last action
    float score = 0.0F;         // strangeness by the last scoring, if that was suspect
    std::uint32_t revoked = 0;  // in this silence
    Stage stage = Stage::kCalm;
    TermKind term = TermKind::kUnknown;
    bool rehearsal : 1 = false;
    bool is_failing : 1 = false;
    bool asked_to_step_down : 1 = false;
  };

  void begin_turn(Nanoseconds now_ns);
  void end_turn();
  void look(std::size_t index, const ProfileGlance* glance, Nanoseconds now_ns);
  void keep_term_ahead(std::size_t index, Nanoseconds now_ns);
  void hear(std::size_t index, const ProfileGlance& glance, Nanoseconds now_ns);
  void plan_decision(Watch& watch, Nanoseconds now_ns);
  [[nodiscard]] Nanoseconds overdue_at(const Watch& watch) const;
  void decide(std::size_t index, Nanoseconds now_ns);
  void act(std::size_t index, OrderKind kind, Nanoseconds now_ns);
  void close(Watch& watch, RenewalOutcome outcome, Nanoseconds now_ns);
  [[nodiscard]] Nanoseconds patience_of(const Watch& watch) const;
  [[nodiscard]] float strangeness_of(const Watch& watch, Nanoseconds now_ns) const;

  RenewalOptions options_;
  std::vector<Watch> watches_;  // by session index
  std::vector<std::uint64_t> clients_;
  std::vector<SessionOrder> orders_;
  std::vector<SessionOrder> term_orders_;
  std::vector<RenewalRecord> records_;
  TokenBucket total_;
  RenewalSummary summary_;
  Nanoseconds turned_ns_ = kLongAgo;
  std::array<std::uint32_t, 4> counted_{};
  std::uint32_t watched_ = 0;  // the number of sessions when any client was last heard
  Nanoseconds watched_at_ns_ = 0;
  Nanoseconds anybody_ns_ = 0;  // when any client was last heard
  double terms_s_ = 0.0;
};

}  // namespace driftlock
