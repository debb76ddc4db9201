// Flight: an operation from its place in a request slot to its last answer.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "src/client/operation.hpp"
#include "src/wire/operations.hpp"

namespace driftlock::client {

enum class FlightState : std::uint8_t {
  kAsked,       // not answered yet
  kQueued,      // the node has it in a queue
  kCancelling,  // a cancel for it is pending or under way
  kCrossed,     // granted before the cancel arrived; the cancel's answer decides
  kDivided,     // a granted group, part of which has moved; the rest is released
  kCancelled,   // the cancel is answered; the operation's final answer is pending
  kOver,        // its last answer is known
};

enum class FlightNews : std::uint8_t {
  kQueued,        // answered: the node has put it into a queue
  kGranted,       // answered: granted; to be released if it was cancelled
  kDivided,       // answered: it had been granted, and some of it has gone to another owner
  kAnswered,      // any other final answer
  kCancel,        // the operation is given up
  kCancelled,     // its cancel has been done
  kCancelFailed,  // its cancel had no effect
};

// The state after some news: the table of transitions.
constexpr FlightState after(FlightState state, FlightNews news) {
  using enum FlightState;
  // In the order of FlightNews.
  constexpr std::array<std::array<FlightState, 7>, 7> kNext{{
      /* kAsked */ {kQueued, kOver, kDivided, kOver, kCancelling, kAsked, kAsked},
      /* kQueued */ {kQueued, kOver, kDivided, kOver, kCancelling, kQueued, kQueued},
      /* kCancelling */ {kCancelling, kCrossed, kCrossed, kOver, kCancelling, kCancelled, kAsked},
      /* kCrossed */ {kCrossed, kCrossed, kCrossed, kOver, kCrossed, kOver, kOver},
      /* kDivided */ {kDivided, kDivided, kDivided, kOver, kCrossed, kOver, kOver},
      /* kCancelled */ {kCancelled, kOver, kOver, kOver, kCancelled, kCancelled, kCancelled},
      /* kOver */ {kOver, kOver, kOver, kOver, kOver, kOver, kOver},
  }};
  return kNext[static_cast<std::size_t>(state)][static_cast<std::size_t>(news)];
}

// Who wants to know the answer.
enum class Asker : std::uint8_t {
  kProgram,
  kLibrary,
  kMove,    // the library, for a lock that comes from another owner
  kNobody,  // the caller was already told that no usable answer came
};

// What every flight has.
struct PlainFlight {
  OperationId id = 0;  // 0 = over
  FlightState state = FlightState::kAsked;
  Asker asker = Asker::kProgram;
  bool is_poll = false;  // a wait that was sent as a try
  bool passed_release = false;
  bool is_divided = false;  // a group of which some locks went to another owner, who holds them
  bool deadlocked = false;  // the node has seen it in a cycle of waits
  wire::Status ends_as = wire::Status::kOk;  // see Outbox::end_wait()
  wire::Request record;
  Nanoseconds wait_ns = 0;
  Nanoseconds hold_ns = 0;
  Nanoseconds waited_ns = 0;  // in an earlier session
  OperationId cancels = 0;    // cancel: the operation that it gives up
  Nanoseconds submitted_ns = 0;
  Nanoseconds first_sent_ns = kNever;
  Nanoseconds last_sent_ns = kLongAgo;
  Nanoseconds next_send_ns = 0;
  Nanoseconds give_up_ns = kNever;
  std::uint32_t salt = 0;  // see store_salted()
  std::uint32_t times_sent = 0;
  std::uint32_t tries = 0;  // counted since the node was last heard after a silence
  std::uint64_t place = 0;  // where it was parked before; 0 = nowhere
  bool is_counted = false;  // release: already subtracted from the depth of the moved lock
};

struct Flight : PlainFlight {
  std::vector<wire::More> more;       // the records that follow
  std::vector<GroupMember> group;     // acquire group
  std::string items;                  // an acquire of an item: its ItemList, if `more` has records
  std::optional<wire::Reply> answer;  // kCrossed, kDivided: what it was answered
  std::vector<wire::Grant> grants;    // acquire group
  std::vector<std::uint8_t> page;     // what the further records of the answer say
  // Holds that have moved to another owner meanwhile, and that this operation may have re-entered
  // or converted.
  std::vector<std::uint64_t> moved_tokens;
  Operation parkable;  // set only if it may return to the outbox

  // Resets the flight but keeps its allocations.
  void clear() {
    static const PlainFlight kNew;
    PlainFlight::operator=(kNew);
    more.clear();
    group.clear();
    answer.reset();
    grants.clear();
    page.clear();
    moved_tokens.clear();
  }
  // Such a request is sent as an acquire_item, and counts as an acquire everywhere else.
  [[nodiscard]] bool is_for_item() const {
    return !more.empty() && record.op == wire::Op::kAcquire;
  }
  [[nodiscard]] bool asks_for(const LockName& name) const {
    if (record.op == wire::Op::kAcquire) return name_in(record) == name;
    return std::ranges::find(group, name, &GroupMember::name) != group.end();
  }
  // Whether the current request still awaits an answer.
  [[nodiscard]] bool is_unanswered() const {
    return times_sent > 0 && (state == FlightState::kAsked || state == FlightState::kCancelled);
  }
};

}  // namespace driftlock::client
