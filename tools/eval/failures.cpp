// driftlock-eval failures: real processes over real UDP, some of which fail while they hold a lock:
// hung (SIGSTOP), crashed (SIGKILL), or busy in a loop; others are healthy but slow: stopped for a
// while, now and then. Tells the time from the failure to the next holder's grant and the wrong
// revocations (of clients that had not failed), for nodes with fixed lease terms and for nodes that
// predict.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "tools/eval/commands.hpp"
#include "tools/eval/failures_client.hpp"
#include "tools/eval/failures_run.hpp"
#include "tools/eval/methods/evaluation.hpp"

namespace driftlock::eval {
namespace {

using Options = FailureOptions;

double mean_of(const Outcome& outcome) {
  return outcome.seconds.empty() ? 0.0 : spread_of(outcome.seconds).mean;
}

void print(const Outcome& outcome) {
  std::printf(
      "node=%s policy=%s failures=%zu next_grant_mean_s=%.3f p50_s=%.3f p90_s=%.3f max_s=%.3f "
      "unserved=%zu wrong_revocations=%zu early_grants=%zu disordered=%zu grants=%zu "
      "datagrams_per_client_second=%.2f\n",
      outcome.contender.name.c_str(), outcome.contender.policy.c_str(), outcome.seconds.size(),
      mean_of(outcome), quantile_of(outcome.seconds, 0.5), quantile_of(outcome.seconds, 0.9),
      quantile_of(outcome.seconds, 1.0), outcome.unserved, outcome.wrong.size(), outcome.early,
      outcome.disordered, outcome.grants, outcome.datagrams_per_second);
  std::fflush(stdout);
}

void print_each(const Outcome& outcome) {
  constexpr const char* kKinds[] = {"hung", "crashed", "busy"};
  for (const Failure& failure : outcome.failures) {
    std::printf(
        "  client=%u lock=%u kind=%s slow=%d after_s=%.2f lease_left_s=%.3f served_s=%.3f\n",
        failure.client, failure.lock, kKinds[static_cast<std::size_t>(failure.kind)],
        failure.slow ? 1 : 0, failure.after_s, failure.lease_left_s, failure.served_s);
  }
  for (const WrongEnd& end : outcome.wrong) {
    std::printf("  wrongly ended: client=%u slow=%d after_s=%.2f\n", end.client, end.slow ? 1 : 0,
                end.after_s);
  }
}

Outcome measure(const Options& options, const Contender& contender) {
  std::vector<std::string> settings = {
      "predict.mode=" + std::string(contender.predicts ? "act" : "off"),
      "lease.term_default_ms=" + std::to_string(static_cast<int>(contender.term_s * 1e3)),
      "namespaces.rules=" + std::to_string(kFailuresNamespace) + ": policy=" + contender.policy +
          (contender.policy == "fence" ? ", revoke=silent" : ""),
      "log.level=warning"};
  settings.insert(settings.end(), options.settings.begin(), options.settings.end());
  Result<NodeProcess> node = NodeProcess::start(options.node, settings);
  if (!node.ok()) {
    std::fprintf(stderr, "%s\n", node.error().message.c_str());
    throw CLI::RuntimeError(1);
  }
  const Outcome outcome = measure_failures(options, contender, *node);
  print(outcome);
  if (options.each) print_each(outcome);
  if (contender.predicts) std::printf("  %s\n", node->ask("{\"command\":\"predict\"}").c_str());
  return outcome;
}

// What a fixed node with so many wrong revocations needs: on the line between the two measured next
// to it. With fewer than any had, what the best of them needs; with more, what the fastest does.
double fixed_mean_at(std::size_t wrong, std::vector<Outcome> fixed) {
  std::sort(fixed.begin(), fixed.end(), [](const Outcome& a, const Outcome& b) {
    return a.wrong.size() != b.wrong.size() ? a.wrong.size() < b.wrong.size()
                                            : mean_of(a) < mean_of(b);
  });
  double mean_s = mean_of(fixed.front());
  for (std::size_t i = 0; i < fixed.size() && fixed[i].wrong.size() <= wrong; ++i) {
    mean_s = std::min(mean_s, mean_of(fixed[i]));
    if (i + 1 == fixed.size() || fixed[i + 1].wrong.size() <= wrong) continue;
    const double part = static_cast<double>(wrong - fixed[i].wrong.size()) /
                        static_cast<double>(fixed[i + 1].wrong.size() - fixed[i].wrong.size());
    mean_s = std::min(mean_s, (1.0 - part) * mean_of(fixed[i]) + part * mean_of(fixed[i + 1]));
  }
  return mean_s;
}

void compare(const Outcome& predicting, const std::vector<Outcome>& fixed) {
  const double fixed_s = fixed_mean_at(predicting.wrong.size(), fixed);
  std::printf(
      "compare policy=%s wrong=%zu act_mean_s=%.3f fixed_mean_s=%.3f ratio=%.3f%s\n",
      predicting.contender.policy.c_str(), predicting.wrong.size(), mean_of(predicting), fixed_s,
      mean_of(predicting) / fixed_s,
      std::all_of(fixed.begin(), fixed.end(),
                  [&](const Outcome& one) { return one.wrong.size() > predicting.wrong.size(); })
          ? " (every fixed node revokes wrongly more often)"
          : "");
}

void run(const Options& options) {
  if (options.clients > Board::kClientsMax ||
      options.failures * options.per_lock > options.clients) {
    std::fprintf(stderr, "at most %zu clients, and a lock of its own for each failure\n",
                 Board::kClientsMax);
    throw CLI::RuntimeError(1);
  }
  std::vector<Outcome> fixed;
  for (const double term_s : options.fixed_s) {
    if (term_s <= 0.0) continue;
    char name[32];
    std::snprintf(name, sizeof(name), "fixed-%gs", term_s);
    fixed.push_back(measure(options, {name, "wait", term_s, false}));
  }
  std::size_t broken = 0;
  std::vector<Outcome> predicting;
  for (const std::string& policy : options.policies) {
    predicting.push_back(measure(options, {"act", policy, options.default_term_s, true}));
  }
  for (const Outcome& one : predicting) {
    if (!fixed.empty()) compare(one, fixed);
  }
  for (const auto* list : {&fixed, &predicting}) {
    for (const Outcome& one : *list) broken += one.early + one.disordered;
  }
  std::printf("promises broken: %zu\n", broken);
  if (broken != 0) throw CLI::RuntimeError(1);
}

// Beside this program in a build, else where it is installed.
std::string default_node() {
  std::error_code error;
  const auto self = std::filesystem::read_symlink("/proc/self/exe", error);
  const auto beside = self.parent_path().parent_path().parent_path() / "src/node/driftlockd";
  return std::filesystem::exists(beside, error) ? beside.string() : "/usr/sbin/driftlockd";
}

}  // namespace

void add_failures(CLI::App& app) {
  auto options = std::make_shared<Options>();
  options->node = default_node();
  auto* command = app.add_subcommand(
      "failures",
      "real clients that fail: time to the next grant, fixed leases against prediction");
  command->add_option("--node", options->node, "driftlockd to run")->capture_default_str();
  command->add_option("--clients", options->clients)
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  command->add_option("--per-lock", options->per_lock, "clients that contend for each lock")
      ->check(CLI::Range(2, 64))
      ->capture_default_str();
  command->add_option("--failures", options->failures)->capture_default_str();
  command
      ->add_option("--slow", options->slow_share, "share of healthy clients stopped now and then")
      ->check(CLI::Range(0.0, 1.0))
      ->capture_default_str();
  command->add_option("--slow-stop", options->slow_stop_s, "for up to so many seconds")
      ->capture_default_str();
  command->add_option("--slow-every", options->slow_every_s, "so often")->capture_default_str();
  command->add_option("--warm-up", options->warm_up_s, "seconds")->capture_default_str();
  command->add_option("--failing", options->failing_s, "seconds")->capture_default_str();
  command->add_option("--fixed", options->fixed_s, "lease terms to compare with, s; 0: none")
      ->delimiter(',')
      ->capture_default_str();
  command->add_option("--policies", options->policies, "of the predicting nodes")
      ->delimiter(',')
      ->check(CLI::IsMember({"wait", "fence"}))
      ->capture_default_str();
  command->add_option("--set", options->settings, "more options of the nodes")
      ->allow_extra_args(false);
  command->add_flag("--each", options->each, "a line for each failure");
  command->add_option("--seed", options->seed)->capture_default_str();
  command->callback([options] { run(*options); });
}

}  // namespace driftlock::eval
