// SessionOrder: what the predictor wants an lcore to do about one session, and what came of it.
// Both travel by single-producer rings; the Engine alone decides what is allowed. No order changes
// a term, or ends a lease.
#pragma once

#include <cstdint>

namespace driftlock {

enum class OrderKind : std::uint8_t {
  kTerms,      // a client with a term of its own choice renews now, to keep most of it ahead
  kAskLow,     // ask a holder to renew, at low priority (DSCP LE): its loss is no evidence of death
  kAskNormal,  // the same at normal priority; its successors are asked too, to be ready
  kFail,       // both unanswered: it is overtaken; with `revoke=silent` it loses its locks
  kRestore,    // heard again: no longer suspect
  kStepDown,   // about to fail: it is overtaken, and asked to release what healthy clients wait for
  kRecovered,  // no longer about to fail
};
inline constexpr std::size_t kOrderKinds = 7;

struct SessionOrder {
  std::uint64_t session_id = 0;  // never reused: an order for a session that is gone does nothing
  std::uint32_t session = 0;     // its index
  OrderKind kind = OrderKind::kTerms;
  bool rehearsal = false;    // mode `shadow`: report the action without taking it
  float strangeness = 0.0F;  // -ln P(an ordinary client scores as high), for namespaces' thresholds
};

enum class OrderResult : std::uint8_t {
  kDone,
  kRehearsed,       // would have been done: the mode, or every namespace concerned, is `shadow`
  kNoSession,       // gone
  kNotHolder,       // it holds nothing, so its silence blocks no one
  kBelowThreshold,  // of every namespace that it holds locks in
};

enum class TermKind : std::uint8_t {
  kUnknown,
  kDefault,  // the node's default term
  kAsked,    // requested by the client
  kFixed,    // requested by the client, and never renewed
};

struct OrderOutcome {
  std::uint64_t session_id = 0;
  std::uint32_t session = 0;
  OrderKind kind = OrderKind::kTerms;
  OrderResult result = OrderResult::kDone;
  std::uint32_t revoked = 0;  // kFail: locks taken from it by `revoke=silent`
  TermKind term = TermKind::kUnknown;
};

}  // namespace driftlock
