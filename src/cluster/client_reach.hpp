// ClientReach: whether clients reach this node, and hear it. A client's report that they do not is
// no proof. The node asks its own clients to renew, and yields its slots only if it could ask some
// and one of two checks fails. Owned by the ClusterNode.
//  - The way in: no datagram arrives for `silence`.
//  - The way out: datagrams arrive, but no client shows that it has received an answer.
//
// Overloaded clients take a healthy node for silent, and more questions would load them further. So
// a check begins once a second at most, unless nobody has been heard for a while.
//
// The node takes slots again as soon as a client shows that it hears it. But clients have no reason
// to ask a node without slots, so it also takes some on trial, after ever longer pauses. On trial
// it may have no client to ask, and believes a report.
#pragma once

#include <cstdint>
#include <map>
#include <span>

#include "src/base/time.hpp"

namespace driftlock::cluster {

// How far the node believes a report; see ReportingHosts. It checks in any case.
enum class Credit : std::uint8_t {
  kRefuted,   // the node does not yield
  kSlowPath,  // only the check of the way out counts, because the other is too short for that path
  kFull,
};

class ClientReach {
 public:
  enum class Step : std::uint8_t { kNone, kAskClients, kYield, kReturn };
  // The counts only rise.
  struct Facts {
    Nanoseconds now_ns = 0;
    std::uint64_t received = 0;  // datagrams
    std::uint64_t pushed = 0;
    std::uint64_t answers_arrived = 0;  // see EngineGauges
    bool reported = false;  // a client reported this node unreachable since the last turn
    Credit credit = Credit::kFull;
  };

  explicit ClientReach(Nanoseconds silence_ns) : silence_ns_(silence_ns) {}

  [[nodiscard]] Step turn(const Facts& facts);
  [[nodiscard]] bool has_yielded() const { return yielded_; }
  // The node has yielded before, and no client has heard it since.
  [[nodiscard]] bool is_on_trial() const { return pause_ns_ != 0; }
  // A round begins with each check of the way out. `answers_arrived` must count only answers of the
  // current round, because an earlier answer may precede the fault.
  [[nodiscard]] std::uint8_t round() const { return round_; }
  // When a client last showed, on request, that it hears this node.
  [[nodiscard]] Nanoseconds answered_at() const { return answered_ns_; }

 private:
  // A series of questions to all clients.
  struct Check {
    int questions = 0;  // 0: none is under way
    Nanoseconds due_ns = kNever;
    Nanoseconds began_ns = kLongAgo;
    std::uint64_t pushed = 0;            // the push count when the check began
    Nanoseconds believed_ns = kLongAgo;  // the last report with enough credit for this check
  };
  // Begins or continues a check. kYield if all questions have gone unanswered.
  [[nodiscard]] Step carry_on(Check& check, bool begins, int questions, Nanoseconds every_ns,
                              const Facts& facts) const;
  void note_report(Credit credit, Nanoseconds now_ns);
  [[nodiscard]] Step wait_for_trial(Nanoseconds before_ns, Nanoseconds now_ns);

  Nanoseconds silence_ns_;
  Facts last_{.now_ns = kLongAgo};
  Nanoseconds heard_ns_ = kLongAgo;
  Nanoseconds answered_ns_ = kLongAgo;
  Nanoseconds reported_ns_ = kLongAgo;
  Check way_in_;
  Check way_out_;
  Nanoseconds pause_ns_ = 0;  // before the last trial; 0: a client has heard this node since
  Nanoseconds left_ns_ = 0;   // the rest of pause_ns_
  std::uint8_t round_ = 0;
  bool yielded_ = false;
};

// ReportingHosts: the hosts that report this node unreachable. If a host goes on reporting while
// other clients hear the node, the fault is on its own path. Its reports then prove nothing when
// those clients pause. A client on a slow path reports the node too, but also hears it. Such a
// client is still believed, because the path may fail next.
//
// Only a client that has just reached the node can tell that something has changed. Any other may
// never have had a path. So its host must go on reporting for longer than clients usually pause.
class ReportingHosts {
 public:
  struct Report {
    std::uint64_t host = 0;
    Nanoseconds answered_ns = kLongAgo;  // when the reporting client itself last heard this node
    Nanoseconds arrived_ns = kLongAgo;   // when it last opened or renewed a session here
  };

  // Notes the reports, and returns the highest credit.
  [[nodiscard]] Credit judge(std::span<const Report> reports, const ClientReach& reach,
                             Nanoseconds now_ns);

 private:
  struct Host {
    Nanoseconds since_ns = kLongAgo;  // the first of its reports without a gap
    Nanoseconds last_ns = kLongAgo;
    Nanoseconds had_path_ns = kLongAgo;      // the last report of a client that had just arrived
    Nanoseconds first_answer_ns = kLongAgo;  // of any client, once it is not before since_ns
    Nanoseconds refuted_ns = kLongAgo;
    Nanoseconds deaf_since_ns = kLongAgo;  // a client that heard the node later is not refuted
  };
  std::map<std::uint64_t, Host> hosts_;
};

}  // namespace driftlock::cluster
