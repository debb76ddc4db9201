// The file `kept-at-stop`: the kept locks that a node of a cluster still had at its orderly stop.
// The last node that stops has all of them. The file carries them to a single node, or to another
// etcd. If the node finds its etcd again, etcd's records count, because they may be newer.
#pragma once

#include <string>
#include <vector>

#include "src/base/result.hpp"

namespace driftlock {

// Records as in kept_record.hpp. Empty if there is no such file.
[[nodiscard]] Result<std::vector<std::string>> read_left_kept(const std::string& directory);
[[nodiscard]] Status write_left_kept(const std::string& directory,
                                     std::vector<std::string> records);
void remove_left_kept(const std::string& directory);
// For a single node: moves the records into the file `kept`.
[[nodiscard]] Status adopt_left_kept(const std::string& directory);

}  // namespace driftlock
