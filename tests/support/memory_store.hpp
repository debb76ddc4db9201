// MemoryStore: a coordinator in one thread's memory. It is linearizable by being one place.
#pragma once

#include "src/cluster/coordinator.hpp"

namespace driftlock::test {

class MemoryStore {
 public:
  cluster::CoordinatorAnswer apply(const cluster::CoordinatorRequest& request) {
    cluster::CoordinatorAnswer answer;
    answer.id = request.id;
    answer.reached = answer.succeeded = true;
    for (const auto& expected : request.expected) {
      const auto found = keys_.find(expected.key);
      const std::int64_t there = found == keys_.end() ? 0 : found->second.mod_revision;
      if (there != expected.mod_revision) answer.succeeded = false;
    }
    if (answer.succeeded && (!request.puts.empty() || !request.deletes.empty())) ++revision_;
    if (answer.succeeded) {
      for (const cluster::KeyValue& put : request.puts)
        keys_[put.key] = {put.key, put.value, revision_};
      for (const std::string& key : request.deletes) keys_.erase(key);
    }
    answer.revision = revision_;
    answer.read_names = answer.succeeded ? request.then : request.otherwise;
    for (const std::string& name : answer.read_names) {
      for (const auto& [key, pair] : keys_) {
        if (key == name || (name.back() == '/' && key.rfind(name, 0) == 0)) {
          answer.read.push_back(pair);
        }
      }
    }
    return answer;
  }

 private:
  std::map<std::string, cluster::KeyValue> keys_;
  std::int64_t revision_ = 1;
};

}  // namespace driftlock::test
