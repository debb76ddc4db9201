// etcd v3's JSON gateway: requests and answers as text. Pure; keys and values travel in base64.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "src/cluster/coordinator.hpp"

namespace driftlock {

[[nodiscard]] std::string etcd_transaction(const cluster::CoordinatorRequest& request);
[[nodiscard]] std::string etcd_watch(const std::string& prefix);
[[nodiscard]] std::string etcd_authenticate(const std::string& user, const std::string& password);
[[nodiscard]] std::string etcd_compact(std::int64_t revision);

// etcd's own explanation, for people.
[[nodiscard]] std::string etcd_refusal(long http_status, const std::string& body);
[[nodiscard]] std::optional<std::string> etcd_take_line(std::string& stream);
// Parses etcd's answer to `request`. If it is invalid, `reached` is false and `trouble` says why.
[[nodiscard]] cluster::CoordinatorAnswer etcd_answer(const cluster::CoordinatorRequest& request,
                                                     long http_status, const std::string& body);
// One line of a watch: keys that have changed. False if the watch is over.
[[nodiscard]] bool etcd_watched(const std::string& line, cluster::CoordinatorAnswer& answer);
// Empty if it was refused.
[[nodiscard]] std::string etcd_token(const std::string& body);

[[nodiscard]] std::string to_base64(const std::string& bytes);
[[nodiscard]] std::string from_base64(const std::string& text);

}  // namespace driftlock
