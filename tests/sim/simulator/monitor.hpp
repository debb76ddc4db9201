// Monitor: the oracle that stands at the node's port and knows true time. It reads what the node
// answers and checks what can be seen there: a repeat has the same answer, tokens rise per lock,
// waiters are served by priority and arrival, before newcomers, deadlines are kept, nothing is
// granted while the clock is LOST or the leases of the life before may run, nor what another holds
// whose lease and lock delay are not over by `earliest`; no lease ends past what is on the disk,
// nothing forged is answered. One thread.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "src/wire/requests.hpp"
#include "src/wire/slots.hpp"
#include "src/wire/witness.hpp"
#include "tests/sim/simulator/events.hpp"

namespace driftlock::sim {

// What the node was at the time of a turn.
struct NodeMoment {
  ClockReading now;
  Nanoseconds horizon_ns = kNever;  // promised on disk
};

class Monitor {
 public:
  Monitor(Events& events, SimTotals& totals) : events_(events), totals_(totals) {}

  // The node begins another life: its sessions are new.
  void restarted();
  // The node's clock was set, by so much: what it has told by it counts from there.
  void clock_set_ahead(Nanoseconds by_ns);
  // The node could not keep deadlines until now.
  void excuse() { excused_until_ns_ = events_.now_ns(); }

  void turn_begins(const ClockReading& now) {
    latest_ns_ = now.tai.latest;
    arrivals_before_turn_ = arrivals_;
    if (now.state != ClockState::kLost)
      highest_latest_ns_ = std::max(highest_latest_ns_, now.tai.latest);
  }
  void replied(std::span<const std::uint8_t> request, std::span<const std::uint8_t> reply,
               bool tampered);
  void pushed(std::span<const std::uint8_t> push);
  void excuse_tries() { tries_excused_until_ns_ = events_.now_ns(); }
  void used_in_advance() { ++totals_.advances_used; }
  // An order of the predictor's was obeyed.
  void obeyed() { ++totals_.orders; }
  // Others may be served before this session from now on.
  void gives_way(std::uint64_t session) { gives_way_.insert(session); }
  // Offers one waiter to `choose`, which says whether the node has made it the next.
  void choose_a_waiter(std::uint64_t random,
                       const std::function<bool(const LockKey&, std::uint64_t)>& choose);
  // Called with the key and the newest token that no longer counts.
  using TakenOver = std::function<void(const std::string&, std::uint64_t)>;
  void on_take_over(TakenOver taken_over) { taken_over_ = std::move(taken_over); }
  // Called with the key and each token that no longer counts of one hold.
  void on_revoked(TakenOver revoked) { revoked_ = std::move(revoked); }
  // Called with the lock's number and the token of each fresh grant.
  using Grants = std::function<void(std::uint32_t, std::uint64_t)>;
  void on_grant(Grants grants) { grants_ = std::move(grants); }
  // The node has new duties. All that it granted of a lock is forgotten, unless its tenure goes on.
  enum class Tenure : std::uint8_t { kGoesOn, kOver, kBegins };
  void forget(const std::function<Tenure(std::uint32_t)>& tenure_of);
  // Who has a lock by this node's word, or had it when the node's tenure ended.
  struct Holder {
    std::uint64_t client_life = 0;
    Nanoseconds until_tai_ns = kLongAgo;  // lease and lock delay
  };
  // `is_back`: the node has lost the slot and got it again; those before the loss are meant.
  [[nodiscard]] std::vector<Holder> last_holders(std::uint32_t key, bool is_back) const;
  [[nodiscard]] std::uint32_t restarts() const { return restarts_; }
  // A single node has crashed. The holder counts until that true time, or until its client says
  // that it has reclaimed all, or is gone.
  void was_held(const LockKey& name, const Holder& holder) {
    key_of(name.key, name.namespace_id).before_crash.push_back(holder);
  }
  // Whether the client has told this node that it has reclaimed all.
  [[nodiscard]] bool has_reclaimed_all(std::uint64_t client_life) const {
    return reclaimed_all_.contains(client_life);
  }
  // All that one turn of the node sent has been told.
  void turn_over(const NodeMoment& moment);

  // The newest lease end that the node has promised in its lives so far, TAI.
  [[nodiscard]] Nanoseconds promised_tai_ns() const { return promised_tai_ns_; }
  // ... and in its last turn; kLongAgo: none.
  [[nodiscard]] Nanoseconds promised_last_turn() const { return promised_last_turn_ns_; }

 private:
  struct Name {
    std::uint64_t session = 0;
    std::uint32_t sequence = 0;
    std::uint8_t slot = 0;
    friend bool operator==(const Name&, const Name&) = default;
  };
  struct Hash {
    std::size_t operator()(const Name& name) const {
      return (name.session * 0x9E3779B97F4A7C15ULL) ^
             ((std::uint64_t{name.sequence} << 8 | name.slot) * 0xC2B2AE3D27D4EB4FULL);
    }
  };
  struct Key;
  struct Member {  // of what is asked for: one lock, or a group's
    Key* key = nullptr;
    std::uint16_t permits = 0;
    std::uint16_t size = 0;
    wire::Grant grant;
  };
  struct Asked {
    wire::Request request;
    wire::Reply answer;
    std::uint64_t session = 0;
    std::vector<Member> members;
    bool final = false;
    bool queued = false;
    bool cancelled = false;     // a cancel named it
    std::uint64_t arrival = 0;  // at the node, from 1
    Nanoseconds queued_ns = 0;
    Nanoseconds queued_tai_ns = 0;  // no waiter ahead of it has a later time at the node
    Nanoseconds answered_ns = 0;
    std::uint32_t ahead = 0;        // waiters, when it was queued
    std::uint32_t passed = 0;       // by higher priorities
    std::string items;              // if it is an acquire_item; `request` is then an acquire
    Key* pool = nullptr;            // likewise
    const Asked* parked = nullptr;  // the request that has got the place to which this one returns
  };
  // What the node has given to whom, as far as its answers tell.
  struct Stake {
    std::uint64_t session = 0;
    std::uint16_t permits = 0;
    std::uint32_t depth = 1;
    std::uint8_t priority = 0;  // 0 after a reclaim, which does not state it
  };
  struct Key {
    std::string name;
    bool fence = false;
    std::uint64_t newest_token = 0;
    std::map<std::uint64_t, std::uint64_t> session_of_token;
    std::map<std::uint64_t, Asked*> waiting;  // by arrival
    std::map<std::uint64_t, Stake> stakes;    // by token
    std::vector<Holder> former_holders;
    std::vector<Holder> before_crash;
    // Token of a hold to the one before its conversion, by which its holder may know it yet.
    std::map<std::uint64_t, std::uint64_t> renamed;
    // Session and token of an early grant of which that session has said nothing yet.
    std::pair<std::uint64_t, std::uint64_t> unspoken;
    // The last of these whose use only a keep_for or set_value has shown.
    std::pair<std::uint64_t, std::uint64_t> spoken_by_text;
    Nanoseconds advance_end_ns = kLongAgo;  // of its grants in advance, TAI: the latest
    std::uint64_t lasting_advance = 0;      // the session with one that ends with its lease
    std::uint32_t passes_left = 0;  // requests with a priority that no overdue grant has used
    std::vector<const Asked*> yield_askers;
    std::uint64_t chosen = 0;  // the session that is next, until it says or hears anything here
    std::set<std::uint64_t> once_chosen;
  };
  struct Granted {
    Asked* asked;
    const Member* member;
    std::uint64_t session;
    bool waited;
  };
  struct Life {  // of a session
    Nanoseconds lease_end_ns = kLongAgo;
    Nanoseconds delay_ns = 0;
    bool closed = false;
    std::uint64_t client_life = 0;
    Nanoseconds true_end_ns = kLongAgo;  // when the lease's term is over
  };

  void see_lease(Life& life, Nanoseconds end_ns);
  // `records`: of the answer, from its own on.
  void see(std::uint64_t session, Asked& asked, std::span<const std::uint8_t> records);
  void see_final(std::uint64_t session, Asked& asked, const wire::Reply& reply);
  void see_open(std::span<const std::uint8_t> request, std::span<const std::uint8_t> reply);
  void see_witness(const wire::WitnessRecord& report);
  void see_reclaimed_all(std::uint64_t client_life);
  void see_cancel(std::uint64_t session, const wire::Request& request);
  void see_granted(std::uint64_t session, Asked& asked);
  void see_converted(std::uint64_t session, Asked& asked);
  void see_reclaimed(std::uint64_t session, const Member& member);
  void note_members(Asked& asked, std::span<const std::uint8_t> records);
  [[nodiscard]] std::vector<Holder> holders_of(const Key& key) const;
  void give_back(Key& key, std::uint64_t token);
  void take_over(const Asked& asked, std::uint64_t session);
  void see_advance(std::uint64_t session, Key& key, std::uint64_t token, Nanoseconds end_ns);
  void see_revoked(std::uint64_t session, std::uint64_t token);
  void lose(Key& key, std::uint64_t session, std::uint64_t token);
  void compare(const Asked& asked, std::span<const std::uint8_t> records);
  void check_order(const Granted& granted);
  [[nodiscard]] bool is_live(const Stake& stake);
  [[nodiscard]] bool may_be_passed(const Asked& waiter, const Asked& by);
  // monitor_ranks.cpp
  void note_rank(Asked& asked, std::span<const std::uint8_t> records);
  void see_item(Asked& asked, const wire::Reply& reply);
  void end_choice_at_items(std::uint64_t session, const Key& pool);
  void check_priorities(const Granted& granted);
  void check_pool_order(const Granted& granted);
  void check_yield(std::uint64_t session, std::uint64_t token);
  [[nodiscard]] static std::uint8_t priority_of(const Asked& asked);
  [[nodiscard]] bool is_before(const Asked& waiter, const Asked& granted);
  [[nodiscard]] static Nanoseconds waits_since(const Asked& asked);
  void check_stakes(const Granted& granted);
  void check_tokens();
  void check_timeout(std::uint64_t session, const Asked& asked);
  void check_deadline(const Asked& asked, bool still_waiting);
  [[nodiscard]] Key& key_of(std::span<const std::uint8_t> name, std::uint16_t namespace_id);
  [[nodiscard]] std::string describe(std::uint64_t session, const wire::Request& request) const;

  Events& events_;
  SimTotals& totals_;
  std::unordered_map<Name, Asked, Hash> asked_;
  std::map<std::pair<std::uint64_t, std::uint64_t>, const Asked*> places_;  // by session and place
  std::map<std::string, Key> keys_;
  std::unordered_map<std::uint64_t, Life> lives_;  // by session
  Grants grants_ = [](std::uint32_t, std::uint64_t) {};
  TakenOver taken_over_ = [](const std::string&, std::uint64_t) {};
  TakenOver revoked_ = [](const std::string&, std::uint64_t) {};
  std::vector<Granted> granted_;         // in this turn
  std::set<std::uint64_t> advances_;     // tokens of grants in advance
  std::set<std::uint64_t> revoked_now_;  // tokens taken away in this turn, before or after
  std::set<std::uint64_t> gives_way_;    // sessions
  std::uint32_t restarts_ = 0;
  std::set<std::uint64_t> reclaimed_all_;  // clients' lives
  Nanoseconds tries_excused_until_ns_ = kLongAgo;
  std::uint64_t arrivals_ = 0;
  std::uint64_t arrivals_before_turn_ = 0;
  Nanoseconds excused_until_ns_ = kLongAgo;
  Nanoseconds promised_tai_ns_ = kLongAgo;
  Nanoseconds ahead_ns_ = 0;  // the node's lease ends are ahead of the true ones by this at most
  bool clock_set_ = false;    // in this life of the node
  Nanoseconds newest_earliest_ns_ = kLongAgo;  // of this life's turns
  Nanoseconds latest_ns_ = kNever;             // of this turn
  Nanoseconds highest_latest_ns_ = 0;          // of this life's turns
  Nanoseconds promised_this_turn_ns_ = kLongAgo;
  Nanoseconds promised_last_turn_ns_ = kLongAgo;
};

}  // namespace driftlock::sim
