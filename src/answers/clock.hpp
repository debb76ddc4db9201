// Questions about a node's clock, and about the clocks of its peers.
#pragma once

#include "src/answers/questions.hpp"
#include "src/base/time.hpp"

namespace driftlock::admin {

// The grounds of the bound.
struct Evidence {
  Nanoseconds assumed_error_ns = 0;
  std::string keeper{};
  std::string stated{};
  std::string assumed{};
  std::string unasked{};
  std::string contradiction{};

  void fields(auto& f) {
    f("assumed_error_ns", assumed_error_ns);
    f("keeper", keeper, kUnlessEmpty);
    f("stated", stated, kUnlessEmpty);
    f("assumed", assumed, kUnlessEmpty);
    f("unasked", unasked, kUnlessEmpty);
    f("contradiction", contradiction, kUnlessEmpty);
  }
};

struct Reference {
  std::string name{};
  std::string protocol{};
  std::int64_t steps_removed = 0;
  double offset_ns = 0.0;
  double path_delay_ns = 0.0;

  void fields(auto& f) {
    f("name", name);
    f("protocol", protocol);
    f("steps_removed", steps_removed);
    f("offset_ns", offset_ns);
    f("path_delay_ns", path_delay_ns);
  }
};

struct Source {
  std::string name{};
  std::string role{};
  std::optional<double> offset_ns{};
  std::optional<double> deviation_ns{};
  std::optional<double> frequency_error_ppb{};

  void fields(auto& f) {
    f("name", name);
    f("role", role);
    f("offset_ns", offset_ns);
    f("deviation_ns", deviation_ns);
    f("frequency_error_ppb", frequency_error_ppb);
  }
};

struct SourceChoice {
  std::string name{};
  std::string trouble{};  // then it has no other field
  std::optional<bool> serves{};
  std::optional<Nanoseconds> error_ns{};

  void fields(auto& f) {
    f("name", name);
    f("trouble", trouble, kUnlessEmpty);
    f("serves", serves);
    f("error_ns", error_ns);
  }
};

struct Clock {
  std::string state{};
  std::string source{};
  double frequency_ppb = 0.0;
  std::uint64_t accepted = 0;
  std::uint64_t suspicious = 0;
  std::uint64_t missed = 0;
  std::uint64_t steps = 0;
  Nanoseconds tai_offset_ns = 0;
  std::vector<Source> sources{};
  Evidence evidence{};
  std::vector<SourceChoice> choices{};
  std::optional<Reference> reference{};
  std::string trouble{};
  std::string recording_trouble{};
  std::string clock_off{};  // the other nodes have outvoted it
  std::optional<Nanoseconds> state_age_ns{};
  std::optional<Nanoseconds> synchronized_age_ns{};
  std::optional<Nanoseconds> accepted_age_ns{};
  std::optional<Nanoseconds> suspicious_age_ns{};
  std::optional<Nanoseconds> step_age_ns{};
  std::optional<Nanoseconds> earliest_ns{};  // this and the rest are absent while the clock is LOST
  std::optional<Nanoseconds> latest_ns{};
  std::optional<Nanoseconds> half_width_ns{};
  std::optional<Nanoseconds> takeover_delay_ns{};
  std::optional<Nanoseconds> estimate_ns{};
  std::optional<Nanoseconds> sigma_ns{};
  std::optional<double> growth_ppb{};
  std::optional<Nanoseconds> holdover_left_ns{};
  std::optional<Nanoseconds> lost_half_width_ns{};

  void fields(auto& f) {
    f("state", state);
    f("source", source);
    f("frequency_ppb", frequency_ppb);
    f("accepted", accepted);
    f("suspicious", suspicious);
    f("missed", missed);
    f("steps", steps);
    f("tai_offset_ns", tai_offset_ns);
    f("sources", sources);
    f("evidence", evidence);
    f("choices", choices, kUnlessEmpty);
    f("reference", reference);
    f("trouble", trouble, kUnlessEmpty);
    f("recording_trouble", recording_trouble, kUnlessEmpty);
    f("clock_off", clock_off, kUnlessEmpty);
    f("state_age_ns", state_age_ns);
    f("synchronized_age_ns", synchronized_age_ns);
    f("accepted_age_ns", accepted_age_ns);
    f("suspicious_age_ns", suspicious_age_ns);
    f("step_age_ns", step_age_ns);
    f("earliest_ns", earliest_ns);
    f("latest_ns", latest_ns);
    f("half_width_ns", half_width_ns);
    f("takeover_delay_ns", takeover_delay_ns);
    f("estimate_ns", estimate_ns);
    f("sigma_ns", sigma_ns);
    f("growth_ppb", growth_ppb);
    f("holdover_left_ns", holdover_left_ns);
    f("lost_half_width_ns", lost_half_width_ns);
  }
};

struct ClockQuestion : Question {
  static constexpr const QuestionRow& kRow = *find_question("clock");
  using Answer = Clock;
};

struct PeerClock {
  std::uint64_t node = 0;
  bool self = false;
  std::string member{};
  std::string state{};
  std::string stage{};
  std::string verdict{};
  Nanoseconds offset_ns = 0;
  Nanoseconds half_width_ns = 0;
  double sigma_ns = 0.0;
  double weight = 0.0;
  Nanoseconds age_ns = 0;
  std::uint64_t grandmaster = 0;
  std::optional<Nanoseconds> round_trip_ns{};

  void fields(auto& f) {
    f("node", node);
    f("self", self);
    f("member", member);
    f("state", state);
    f("stage", stage);
    f("verdict", verdict);
    f("offset_ns", offset_ns);
    f("half_width_ns", half_width_ns);
    f("sigma_ns", sigma_ns);
    f("weight", weight);
    f("age_ns", age_ns);
    f("grandmaster", grandmaster);
    f("round_trip_ns", round_trip_ns);
  }
};

struct Clocks {
  std::string stage{};
  std::string reason{};
  Nanoseconds guard_ns = 0;
  Nanoseconds offset_ns = 0;
  double offset_sigma_ns = 0.0;
  bool fused_valid = false;
  Nanoseconds fused_half_width_ns = 0;
  double fused_sigma_ns = 0.0;
  std::uint64_t voters = 0;
  std::uint64_t rejected = 0;
  std::uint64_t faulty_max = 0;
  Nanoseconds worst_closure_ns = 0;
  std::uint64_t open_loops = 0;
  bool may_take_ownership = false;
  std::vector<PeerClock> clocks{};

  void fields(auto& f) {
    f("stage", stage);
    f("reason", reason);
    f("guard_ns", guard_ns);
    f("offset_ns", offset_ns);
    f("offset_sigma_ns", offset_sigma_ns);
    f("fused_valid", fused_valid);
    f("fused_half_width_ns", fused_half_width_ns);
    f("fused_sigma_ns", fused_sigma_ns);
    f("voters", voters);
    f("rejected", rejected);
    f("faulty_max", faulty_max);
    f("worst_closure_ns", worst_closure_ns);
    f("open_loops", open_loops);
    f("may_take_ownership", may_take_ownership);
    f("clocks", clocks);
  }
};

struct ClocksQuestion : Question {
  static constexpr const QuestionRow& kRow = *find_question("clocks");
  using Answer = Clocks;
};

struct ClockRecording {
  std::string recording{};  // the turns that are in memory, in base64

  void fields(auto& f) { f("recording", recording); }
};

struct ClockRecordingQuestion : Question {
  static constexpr const QuestionRow& kRow = *find_question("clock_recording");
  using Answer = ClockRecording;
};

// Of a simulated clock.
struct ClockFaults {
  std::optional<bool> unreadable{};
  std::optional<bool> unsynchronized{};
  std::optional<Nanoseconds> offset_ns{};
  std::optional<double> drift_ppb{};
  std::optional<Nanoseconds> noise_ns{};
  std::optional<Nanoseconds> max_error_ns{};

  void fields(auto& f) {
    f("unreadable", unreadable);
    f("unsynchronized", unsynchronized);
    f("offset_ns", offset_ns);
    f("drift_ppb", drift_ppb);
    f("noise_ns", noise_ns);
    f("max_error_ns", max_error_ns);
  }
};

struct ClockFaultsSet : Ordered, ClockFaults {
  void fields(auto& f) {
    Ordered::fields(f);
    ClockFaults::fields(f);
  }
};

struct RehearseOrder : Question, ClockFaults {
  static constexpr const QuestionRow& kRow = *find_question("rehearse");
  using Answer = ClockFaultsSet;

  void fields(auto& f) {
    Question::fields(f);
    ClockFaults::fields(f);
  }
};

}  // namespace driftlock::admin
