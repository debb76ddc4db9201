#include "hw/clock/reference_bound.hpp"

#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <fstream>
#include <system_error>

namespace driftlock {
namespace {

namespace fs = std::filesystem;

// Looks up by device number: /dev/ptp_kvm is a link, and a container may give a device any name.
fs::path folder_of(const std::string& device, const std::string& sys) {
  struct stat state {};
  if (stat(device.c_str(), &state) == 0 && S_ISCHR(state.st_mode)) {
    fs::path folder =
        fs::path(sys) / "dev/char" /
        (std::to_string(major(state.st_rdev)) + ":" + std::to_string(minor(state.st_rdev)));
    if (access(folder.c_str(), F_OK) == 0) return folder;
  }
  std::error_code trouble;
  const fs::path target = fs::canonical(device, trouble);
  return fs::path(sys) / "class/ptp" / (trouble ? fs::path(device) : target).filename();
}

std::optional<Nanoseconds> error_bound_in(const fs::path& folder) {
  std::ifstream file(folder / "device/phc_error_bound");
  Nanoseconds bound_ns = 0;
  if (!(file >> bound_ns) || bound_ns < 0) return std::nullopt;
  return bound_ns;
}

}  // namespace

std::optional<Nanoseconds> phc_error_bound(const std::string& device, const std::string& sys) {
  return error_bound_in(folder_of(device, sys));
}

std::optional<Nanoseconds> largest_phc_error_bound(const std::string& sys) {
  std::optional<Nanoseconds> largest;
  std::error_code trouble;
  for (fs::directory_iterator each(fs::path(sys) / "class/ptp", trouble), end;
       !trouble && each != end; each.increment(trouble)) {
    const auto bound_ns = error_bound_in(each->path());
    if (bound_ns) largest = std::max(largest.value_or(0), *bound_ns);
  }
  return largest;
}

int phc_index(const std::string& device, const std::string& sys) {
  std::error_code trouble;
  const std::string name = fs::canonical(folder_of(device, sys), trouble).filename();
  int index = -1;
  if (name.starts_with("ptp")) std::from_chars(name.data() + 3, name.data() + name.size(), index);
  return index;
}

std::string phc_clock_name(const std::string& device, const std::string& sys) {
  std::ifstream file(folder_of(device, sys) / "clock_name");
  std::string name;
  std::getline(file, name);
  return name;
}

}  // namespace driftlock
