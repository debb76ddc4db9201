// DiskReader: how full the file systems of working directories are. A file system may block for
// minutes, and no report of a death may wait for that. So a thread of its own reads them, and each
// round gets the readings that the round before has asked for.
#pragma once

#include <sys/types.h>

#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "src/wire/usage.hpp"

namespace driftlock::cli {

class DiskReader {
 public:
  DiskReader();
  ~DiskReader();
  DiskReader(const DiskReader&) = delete;
  DiskReader& operator=(const DiskReader&) = delete;

  void begin_round();
  // No limit if there is no fresh reading. The limit is negative if the process has written next to
  // nothing.
  [[nodiscard]] Amount disk_of(pid_t process);

 private:
  struct Shared {
    std::mutex mutex;  // guards the rest
    std::condition_variable changed;
    std::vector<pid_t> wanted;
    std::map<pid_t, Amount> found;
    bool is_closed = false;
  };
  static void read_until_closed(const std::shared_ptr<Shared>& shared);

  std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
  std::vector<pid_t> asked_;       // in this round
  std::map<pid_t, Amount> found_;  // for this round
};

}  // namespace driftlock::cli
