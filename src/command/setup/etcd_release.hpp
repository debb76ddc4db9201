// The release of this machine's program etcd, such as "3.5".
#pragma once

#include <string>

namespace driftlock::cli {

// etcd's whole environment. etcd 3.4 starts on arm64 only with it.
inline constexpr const char* kEtcdVariable = "ETCD_UNSUPPORTED_ARCH=arm64";

// Empty if etcd does not start.
[[nodiscard]] std::string installed_etcd_release();
// False if either is empty.
[[nodiscard]] bool is_older_release(const std::string& release, const std::string& other);

}  // namespace driftlock::cli
