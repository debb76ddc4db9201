// One run of `driftlock-eval failures`: client processes against one node, some of which fail while
// they hold a lock, and what became of it. Ends the processes that it began.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/eval/node_process.hpp"

namespace driftlock::eval {

struct FailureOptions {
  std::string node;
  unsigned clients = 200;
  unsigned per_lock = 2;
  double slow_share = 0.05;
  double slow_stop_s = 3.0;   // the longest stop of a slow client
  double slow_every_s = 8.0;  // on average
  unsigned failures = 40;
  double warm_up_s = 30.0;
  double failing_s = 20.0;
  std::vector<double> fixed_s = {5.0, 3.0, 2.0};
  std::vector<std::string> policies = {"wait", "fence"};
  double default_term_s = 5.0;
  std::uint64_t seed = 1;
  bool each = false;
  std::vector<std::string> settings;
};

// A node to be compared.
struct Contender {
  std::string name;
  std::string policy;
  double term_s = 0.0;
  bool predicts = false;
};

enum class FailureKind { kHung, kCrashed, kBusy };

struct Failure {
  std::uint32_t client = 0;
  std::uint32_t lock = 0;
  FailureKind kind = FailureKind::kHung;
  bool slow = false;  // its client was stopped now and then before
  std::int64_t at_ns = 0;
  std::int64_t lease_end_tai_ns = 0;
  double after_s = 0.0;       // since the run began
  double lease_left_s = 0.0;  // as the client knew it
  double served_s = 0.0;      // to the next holder's grant; 0: there was none
};

// A session ended that had not failed.
struct WrongEnd {
  std::uint32_t client = 0;
  bool slow = false;
  double after_s = 0.0;
};

struct Outcome {
  Contender contender;
  std::vector<Failure> failures;
  std::vector<double> seconds;  // from each failure to the next holder's grant
  std::size_t unserved = 0;     // failures after which nobody else was granted in the run
  std::vector<WrongEnd> wrong;
  std::size_t early = 0;       // policy wait: grants before the failed holder's lease was over
  std::size_t disordered = 0;  // grants whose token did not rise
  std::size_t grants = 0;
  double datagrams_per_second = 0.0;  // of one client
};

// The namespace of all locks of a run.
inline constexpr std::uint16_t kFailuresNamespace = 1;

Outcome measure_failures(const FailureOptions& options, const Contender& contender,
                         const NodeProcess& node);

}  // namespace driftlock::eval
