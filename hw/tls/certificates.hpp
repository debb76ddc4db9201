// X.509 certificates in PEM, by GnuTLS. An identity is a certificate followed by its private key.
// Any thread.
#pragma once

#include <array>
#include <cstdint>
#include <ctime>
#include <string>
#include <vector>

#include "src/base/result.hpp"

namespace driftlock {

// A new identity that signs certificates. It does not expire.
[[nodiscard]] Result<std::string> make_authority();
// The same, with a key that follows from the seed. Identities from one seed accept each other's
// certificates.
using AuthoritySeed = std::array<std::uint8_t, 32>;
[[nodiscard]] Result<std::string> make_authority(const AuthoritySeed& seed);
// A new identity for a server and a client at these IP addresses.
[[nodiscard]] Result<std::string> issue_identity(const std::string& authority,
                                                 const std::vector<std::string>& addresses,
                                                 std::time_t expiry);
// The first certificate in `pem`, without a key.
[[nodiscard]] Result<std::string> certificate_in(const std::string& pem);
[[nodiscard]] Result<std::time_t> certificate_expiry(const std::string& pem);

}  // namespace driftlock
