#include "src/command/run/lapsed_holds.hpp"

#include <unistd.h>

#include <algorithm>
#include <iterator>
#include <sstream>

#include "src/base/text_hash.hpp"
#include "src/command/agent/kernel_files.hpp"
#include "src/command/agent/process_table.hpp"

namespace driftlock::cli {
namespace {

constexpr Nanoseconds kRememberedNs = 86'400 * kSecond;
constexpr std::size_t kLapsedMax = 64;

std::string word_of_group(pid_t process) {
  const std::string groups = read_kernel_file("/proc/" + std::to_string(process) + "/cgroup");
  return "group" + std::to_string(TextHash().add(groups).value());
}

std::ptrdiff_t generations_to(const Lineage& caller, const Lineage& taker) {
  return std::ranges::find_first_of(caller, taker) - caller.begin();
}

}  // namespace

Lineage own_lineage() {
  constexpr std::size_t kAncestorsMax = 64;
  Lineage lineage;
  const std::string group = word_of_group(getpid());
  for (auto each = status_of(getppid()); each && lineage.size() < kAncestorsMax;
       each = status_of(each->parent)) {
    if (!std::ranges::contains(lineage, group) && word_of_group(each->pid) != group)
      lineage.push_back(group);
    lineage.push_back(std::to_string(each->pid) + "@" + std::to_string(each->started_ticks));
  }
  return lineage;
}

LapsedHolds::LapsedHolds(const std::string& text, Nanoseconds now_ns) : now_ns_(now_ns) {
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    Hold hold;
    if (!(words >> hold.token >> hold.replaced_ns) || hold.replaced_ns < now_ns - kRememberedNs)
      continue;
    hold.taker.assign(std::istream_iterator<std::string>(words), {});
    holds_.push_back(std::move(hold));
  }
}

std::string LapsedHolds::text() const {
  std::string lines;
  for (const Hold& hold : holds_) {
    lines += std::to_string(hold.token) + " " + std::to_string(hold.replaced_ns);
    for (const std::string& word : hold.taker) lines += " " + word;
    lines += "\n";
  }
  return lines;
}

void LapsedHolds::add(std::uint64_t token, const Lineage& taker) {
  if (std::ranges::contains(holds_, token, &Hold::token)) return remove(token);
  if (taker.empty()) return;
  if (holds_.size() == kLapsedMax) holds_.erase(holds_.begin());
  holds_.push_back({token, now_ns_, taker});
}

void LapsedHolds::remove(std::uint64_t token) {
  std::erase_if(holds_, [token](const Hold& hold) { return hold.token == token; });
}

// If the earlier job has crashed, it never unlocks. That must cost one refusal, not one for each
// later job, so the current hold is then not remembered.
MeantHold LapsedHolds::find_meant(const Lineage& caller, std::uint64_t current_token,
                                  const Lineage& current_taker, bool releases) {
  // A script that takes the lock again knows that its earlier hold is over. A program with several
  // threads may run several jobs.
  if (!caller.empty() && !current_taker.empty() && caller.front() == current_taker.front() &&
      status_of(getppid()).value_or(ProcessStatus{}).threads == 1) {
    std::erase_if(holds_, [&caller](const Hold& hold) {
      return !hold.taker.empty() && hold.taker.front() == caller.front();
    });
  }
  const auto distance = [&caller](const Hold& hold) {
    return hold.taker.empty() ? PTRDIFF_MAX : generations_to(caller, hold.taker);
  };
  const auto nearest = std::ranges::min_element(holds_, {}, distance);
  const std::ptrdiff_t to_current = generations_to(caller, current_taker);
  if (nearest == holds_.end() || to_current < distance(*nearest)) return MeantHold::kCurrent;
  const bool is_certain = distance(*nearest) < to_current;
  if (releases) holds_.erase(nearest);
  if (releases && !is_certain) holds_.push_back({current_token, now_ns_, {}});
  return is_certain ? MeantHold::kLapsed : MeantHold::kEither;
}

}  // namespace driftlock::cli
