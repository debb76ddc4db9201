// etcd v3's gRPC interface: the messages of its rpc.proto that a node needs, each in a gRPC frame.
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "src/cluster/coordinator.hpp"

namespace driftlock::etcd_grpc {

[[nodiscard]] std::string transaction(const cluster::CoordinatorRequest& request);
[[nodiscard]] std::string watch(const std::string& prefix);
[[nodiscard]] std::string authenticate(const std::string& user, const std::string& password);
[[nodiscard]] std::string compact(std::int64_t revision);

// The first frame of a stream, once it is whole.
[[nodiscard]] std::optional<std::string> take_frame(std::string& stream);
[[nodiscard]] cluster::CoordinatorAnswer answer(const cluster::CoordinatorRequest& request,
                                                const std::string& frame);
// False if the watch is over.
[[nodiscard]] bool watched(const std::string& frame, cluster::CoordinatorAnswer& answer);
[[nodiscard]] std::string token(const std::string& frame);

}  // namespace driftlock::etcd_grpc
