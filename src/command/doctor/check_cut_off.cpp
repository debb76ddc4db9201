// Whether `driftlock run --cut-off` works for the user who asks.
#include "bpf/cut_off.hpp"
#include "src/command/doctor/finding.hpp"
#include "src/command/run/job_group.hpp"

namespace driftlock::doctor {
namespace {

Status try_cut_off() {
  const Result<cli::JobGroup> group = cli::JobGroup::make(true);
  if (!group.ok()) return group.error();
  const Result<CutOff> attached = CutOff::attach(group->descriptor());
  group->remove();
  return attached.ok() ? done() : attached.error();
}

}  // namespace

Findings check_cut_off(const Site& /*site*/) {
  constexpr const char* kName = "cut_off";
  const Status tried = try_cut_off();
  if (tried.ok()) return {{kName, Level::kGood, "`run --cut-off` is available", "", {}}};
  return {{kName,
           Level::kNote,
           "`run --cut-off` is not available: " + tried.error().message,
           "only a resource that checks tokens stops a job that wakes after its lease",
           {}}};
}

}  // namespace driftlock::doctor
