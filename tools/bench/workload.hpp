// Which lock each request wants, and how: a fixed sequence, made before the run and then repeated.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "src/wire/wire.hpp"

namespace driftlock::bench {

struct LockWanted {
  std::uint64_t lock = 0;
  wire::Mode mode = wire::Mode::kExclusive;
};

// uniform, zipf-0.9 and zipf-0.99: of 100,000 locks. hot: always the same one. shared: as
// zipf-0.99, 19 of 20 shared. tpcc: the pages that the write transactions of TPC-C lock, each by
// itself.
[[nodiscard]] std::vector<std::string> workload_names();

class Workload {
 public:
  explicit Workload(const std::string& name);  // one of workload_names()
  [[nodiscard]] const LockWanted& next() {
    if (++at_ == requests_.size()) at_ = 0;
    return requests_[at_];
  }

 private:
  std::vector<LockWanted> requests_;
  std::size_t at_ = 0;
};

}  // namespace driftlock::bench
