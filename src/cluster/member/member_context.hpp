// MemberContext: what all parts of a Member share: who the node is, its phase, its clock, and when
// it must act next. Owned by the Member.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "src/cluster/member/known_past.hpp"
#include "src/cluster/member/member_options.hpp"
#include "src/cluster/member/service_identity.hpp"
#include "src/cluster/member/token_floor.hpp"
#include "src/cluster/notes.hpp"
#include "src/cluster/records/store_keys.hpp"

namespace driftlock::cluster {

enum class MemberPhase : std::uint8_t {
  kReading,  // what is written at the coordinator
  kJoining,  // waits until its predecessor has ended, then writes its record
  kMember,
  kLeaving,  // deletes its record
  kLeft,
  kOusted,   // another machine has this node's id
  kPutBack,  // the coordinator was restored: waits until all earlier leases are over, then joins
};

// A node that yields gives all slots away at once, without their holders.
enum class Yielding : std::uint8_t { kNo, kEnginesRun, kEnginesStopped };

struct MemberCounters {
  std::uint64_t renewals = 0;
  std::uint64_t renewals_failed = 0;
  std::uint64_t take_overs = 0;  // slots
  std::uint64_t moves = 0;       // slots
  std::uint64_t lapses = 0;      // times that the ownership lease ended, for however short
  std::uint64_t promises = 0;
  std::uint64_t yields = 0;
  std::uint64_t put_backs = 0;  // times that the coordinator was found restored
  std::uint64_t absences = 0;   // times that it was silent for `grace`
};

struct MemberContext {
  struct Due {
    Nanoseconds step_ns = kLongAgo;
    Nanoseconds request_ns = kLongAgo;   // the next renewal, read or join, at the earliest
    Nanoseconds question_ns = kLongAgo;  // to the peers
    Nanoseconds vote_ns = kLongAgo;      // the next question to the voters
    bool renewal = false;                // although promises carry the lease
  };

  MemberContext(MemberOptions its_options, const Incarnation& incarnation,
                std::function<ClockReading()> clock, std::function<Nanoseconds()> uptime);
  MemberContext(const MemberContext&) = delete;
  MemberContext& operator=(const MemberContext&) = delete;

  [[nodiscard]] bool is_member() const {
    return phase == MemberPhase::kMember || phase == MemberPhase::kLeaving;
  }
  void wake(Nanoseconds at_tai_ns) { due.step_ns = std::min(due.step_ns, at_tai_ns); }
  // A state that was lost has given no higher token. A clock that has stepped ahead, or is ahead of
  // its peers, does not count with that lead.
  [[nodiscard]] std::uint64_t token_of_day(const ClockReading& steady) const {
    return token_at({steady.tai.latest + time.jumped() - time.ahead()});
  }
  [[nodiscard]] std::uint32_t epoch_of_day(const ClockReading& steady) const {
    return epoch_around(token_of_day(steady));
  }
  void was_put_back();
  void end_service(const NodeRecord& other, const std::string& why);

  const MemberOptions options;
  const StoreKeys keys;
  SteadyTime time;
  const std::function<ClockReading()> now;  // steady
  const Identity identity;
  NodeRecord self;
  NodeRecord successor;  // the machine with this node's id for which it has made way
  MemberPhase phase = MemberPhase::kReading;
  Yielding yielding = Yielding::kNo;
  bool retires = false;  // see TakeOver::retire()
  Due due;
  KnownPast past;
  TokenFloor tokens;
  ServiceIdentity service;
  Notes notes;
  MemberCounters counters;
};

}  // namespace driftlock::cluster
