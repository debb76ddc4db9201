#include "hw/clock/clock_keeper.hpp"

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <system_error>

namespace driftlock {
namespace {

using Arguments = std::vector<std::string>;

// "-x", also among others in one word ("-dx"), but not as the value of another option.
bool has_flag(const Arguments& arguments, char flag, const std::string& without_value) {
  return std::any_of(arguments.begin(), arguments.end(), [&](const std::string& each) {
    if (each.size() < 2 || each[0] != '-' || each[1] == '-') return false;
    const std::size_t end = each.find_first_not_of(without_value, 1);
    return each.substr(1, end == std::string::npos ? end : end - 1).find(flag) != std::string::npos;
  });
}

// The value of "-c VALUE" or "-cVALUE"; empty if it is not given.
std::string value_of(const Arguments& arguments, const std::string& option) {
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    if (arguments[i] == option) return i + 1 < arguments.size() ? arguments[i + 1] : "";
    if (arguments[i].rfind(option, 0) == 0) return arguments[i].substr(option.size());
  }
  return "";
}

bool phc2sys_sets_kernel_clock(const Arguments& arguments) {
  const std::string flags = "arwxmqvh";
  if (value_of(arguments, "-E") == "ntpshm") return false;  // it only tells chronyd or ntpd
  if (has_flag(arguments, 'a', flags)) return has_flag(arguments, 'r', flags);
  const std::string target = value_of(arguments, "-c");
  return target.empty() || target == "CLOCK_REALTIME";
}

// The setting on the command line ("--free_running=1"), else in the configuration file.
std::string ptp4l_setting(const Arguments& arguments, const std::string& name) {
  const std::string long_option = "--" + name + "=";
  for (const std::string& each : arguments) {
    if (each.rfind(long_option, 0) == 0) return each.substr(long_option.size());
  }
  std::ifstream file(value_of(arguments, "-f"));
  for (std::string line; std::getline(file, line);) {
    std::istringstream words(line);
    std::string key;
    std::string value;
    if (words >> key >> value && key == name) return value;
  }
  return "";
}

bool ptp4l_sets_kernel_clock(const Arguments& arguments) {
  const bool software = has_flag(arguments, 'S', "AEP246HSLsmqvh") ||
                        ptp4l_setting(arguments, "time_stamping") == "software";
  return software && ptp4l_setting(arguments, "free_running") != "1";
}

Arguments arguments_of(const std::filesystem::path& process) {
  std::ifstream file(process / "cmdline", std::ios::binary);
  Arguments arguments;
  for (std::string each; std::getline(file, each, '\0');) arguments.push_back(each);
  if (!arguments.empty()) arguments.erase(arguments.begin());
  return arguments;
}

struct Process {
  std::string name;
  std::filesystem::path folder;
};

std::vector<Process> processes(const std::string& proc) {
  std::vector<Process> all;
  std::error_code trouble;
  for (std::filesystem::directory_iterator each(proc, trouble), end; !trouble && each != end;
       each.increment(trouble)) {
    const std::filesystem::path& folder = each->path();
    if (std::isdigit(static_cast<unsigned char>(folder.filename().string().front())) == 0) continue;
    std::ifstream file(folder / "comm");
    std::string name;
    std::getline(file, name);
    all.push_back({name, folder});
  }
  return all;
}

// Lower is asked first.
int rank(ClockKeeper keeper) {
  switch (keeper) {
    case ClockKeeper::kPhc2sys:
      return 0;
    case ClockKeeper::kPtp4l:
      return 1;
    case ClockKeeper::kChronyd:
      return 2;
    case ClockKeeper::kNtpd:
      return 3;
    case ClockKeeper::kTimesyncd:
      return 4;
    case ClockKeeper::kUnknown:
      break;
  }
  return 5;
}

}  // namespace

std::string to_string(ClockKeeper keeper) {
  switch (keeper) {
    case ClockKeeper::kChronyd:
      return "chronyd";
    case ClockKeeper::kNtpd:
      return "ntpd";
    case ClockKeeper::kTimesyncd:
      return "systemd-timesyncd";
    case ClockKeeper::kPhc2sys:
      return "phc2sys";
    case ClockKeeper::kPtp4l:
      return "ptp4l";
    case ClockKeeper::kUnknown:
      break;
  }
  return "";
}

ClockKeeper keeper_of(const std::string& name, const Arguments& arguments) {
  if (name == "chronyd") {
    const bool measures_only = has_flag(arguments, 'x', "46dhmnpqQrRsUvx");
    return measures_only ? ClockKeeper::kUnknown : ClockKeeper::kChronyd;
  }
  if (name == "ntpd" || name == "ntp-daemon") return ClockKeeper::kNtpd;
  if (name == "systemd-timesyn") return ClockKeeper::kTimesyncd;
  if (name == "phc2sys" && phc2sys_sets_kernel_clock(arguments)) return ClockKeeper::kPhc2sys;
  if (name == "ptp4l" && ptp4l_sets_kernel_clock(arguments)) return ClockKeeper::kPtp4l;
  return ClockKeeper::kUnknown;
}

ClockKeeper find_clock_keeper(const std::string& proc) {
  ClockKeeper found = ClockKeeper::kUnknown;
  for (const Process& each : processes(proc)) {
    if (keeper_of(each.name, {}) == ClockKeeper::kUnknown && each.name != "ptp4l") continue;
    const ClockKeeper keeper = keeper_of(each.name, arguments_of(each.folder));
    if (rank(keeper) < rank(found)) found = keeper;
  }
  return found;
}

bool is_running(const std::string& name, const std::string& proc) {
  const std::vector<Process> all = processes(proc);
  return std::any_of(all.begin(), all.end(),
                     [&](const Process& each) { return each.name == name; });
}

}  // namespace driftlock
