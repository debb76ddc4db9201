#include "src/command/agent/usage_reader.hpp"

#include <dirent.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ctime>

#include "src/base/text_hash.hpp"
#include "src/command/agent/kernel_files.hpp"

namespace driftlock::cli {
namespace {

void note_fullest(Amount& kept, std::uint64_t used, std::uint64_t limit) {
  const Amount other{static_cast<float>(used), static_cast<float>(limit)};
  if (other.share() > kept.share()) kept = other;
}

double age_s_of(const ProcessStatus& process) {
  timespec now{};
  clock_gettime(CLOCK_BOOTTIME, &now);
  const double started_s =
      static_cast<double>(process.started_ticks) / static_cast<double>(sysconf(_SC_CLK_TCK));
  return std::max(
      static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) / 1e9 - started_s, 0.001);
}

bool hides_working_directory(pid_t process) {
  char first = 0;
  return readlink(("/proc/" + std::to_string(process) + "/cwd").c_str(), &first, 1) < 0 &&
         errno == EACCES;
}

}  // namespace

void UsageReader::begin_round() {
  ++round_;
  std::erase_if(listings_, [this](const auto& each) { return each.second.due_round <= round_; });
  disks_.begin_round();
  const std::string memory = read_kernel_file("/proc/meminfo");  // in KiB
  available_bytes_ = (number_after(memory, "MemAvailable:") + number_after(memory, "SwapFree:"))
                     << 10U;
  swap_bytes_ = number_after(memory, "SwapTotal:") << 10U;
}

// Since Linux 6.2 the size of the folder is the count. Before, a large table is listed less often.
std::uint64_t UsageReader::count_descriptors(pid_t process) {
  constexpr std::uint64_t kListedPerRound = 4096;
  const std::string path = "/proc/" + std::to_string(process) + "/fd";
  struct stat status {};
  if (stat(path.c_str(), &status) == 0 && status.st_size > 0)
    return static_cast<std::uint64_t>(status.st_size);
  if (const auto known = listings_.find(process); known != listings_.end())
    return known->second.descriptors;
  const std::unique_ptr<DIR, int (*)(DIR*)> folder(opendir(path.c_str()), closedir);
  std::uint64_t count = 0;
  while (const dirent* entry = folder ? readdir(folder.get()) : nullptr)
    count += entry->d_name[0] != '.' ? 1 : 0;
  if (count > kListedPerRound) listings_[process] = {count, round_ + 1 + count / kListedPerRound};
  return count;
}

ProcessUsage UsageReader::usage_of(std::span<const ProcessStatus> tree) {
  const ProcessStatus& root = tree.front();
  ProcessUsage usage;
  const std::uint64_t identity =
      TextHash().add(static_cast<std::uint64_t>(root.pid)).add(root.started_ticks).value();
  usage.process = static_cast<std::uint32_t>(identity >> 32U) | 1U;
  usage.set_age(age_s_of(root));
  was_refused_ = was_refused_ || hides_working_directory(root.pid);
  std::uint64_t resident_bytes = 0;
  std::uint64_t threads_max = 0;
  for (const ProcessStatus& each : tree) {
    const std::string limits = read_kernel_file("/proc/" + std::to_string(each.pid) + "/limits");
    note_fullest(usage[Resource::kAddressSpace], each.virtual_bytes,
                 number_after(limits, "Max address space"));
    note_fullest(usage[Resource::kDescriptors], count_descriptors(each.pid),
                 number_after(limits, "Max open files"));
    const Amount disk = disks_.disk_of(each.pid);
    if (each.pid == root.pid || disk.share() > usage[Resource::kDisk].share())
      usage[Resource::kDisk] = disk;
    threads_max = std::max(threads_max, number_after(limits, "Max processes"));
    resident_bytes += each.resident_bytes;
    usage.threads += static_cast<std::uint32_t>(each.threads);
    usage.processor_ms += static_cast<std::uint32_t>(each.processor_ms);
    usage.faults += static_cast<std::uint32_t>(each.faults);
  }
  usage.resident_bytes = static_cast<float>(resident_bytes);
  note_fullest(usage[Resource::kThreads], usage.threads, threads_max);
  // A small process is far from this limit even on a host that others have filled.
  if (available_bytes_ != 0)
    note_fullest(usage[Resource::kHostMemory], resident_bytes, resident_bytes + available_bytes_);
  return usage;
}

}  // namespace driftlock::cli
