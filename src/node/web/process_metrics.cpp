#include "src/node/web/process_metrics.hpp"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

namespace driftlock {

void write_process(MetricWriter& out, double started_unix_s) {
  rusage used{};
  getrusage(RUSAGE_SELF, &used);
  const auto in_seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) * 1e-6;
  };
  out.counter("process_cpu_seconds_total", "Processor time used.",
              in_seconds(used.ru_utime) + in_seconds(used.ru_stime));
  std::ifstream file("/proc/self/statm");
  double pages = 0;
  double resident = 0;
  file >> pages >> resident;
  const auto page_bytes = static_cast<double>(sysconf(_SC_PAGESIZE));
  out.gauge("process_virtual_memory_bytes", "Virtual memory.", pages * page_bytes);
  out.gauge("process_resident_memory_bytes", "Resident memory.", resident * page_bytes);
  std::error_code ignored;
  const std::filesystem::directory_iterator descriptors("/proc/self/fd", ignored);
  out.gauge("process_open_fds", "Open file descriptors.",
            static_cast<double>(std::distance(begin(descriptors), end(descriptors))));
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  out.gauge("process_max_fds", "Limit on open file descriptors.",
            static_cast<double>(limit.rlim_cur));
  out.gauge("process_start_time_seconds", "When the process started, since the UNIX epoch.",
            started_unix_s);
}

}  // namespace driftlock
