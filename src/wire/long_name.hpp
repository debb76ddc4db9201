// Names longer than a key of the protocol: what a client sends in their place, so that everybody
// who knows the name has the same lock. docs/protocol.md, "Long names", has the rule for every
// language.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "src/wire/wire.hpp"

namespace driftlock {

inline constexpr std::size_t kNameBytesMax = 1024;

// The name itself if it fits a key; else its beginning, "~" and a digest of all of it.
[[nodiscard]] std::string key_of_name(std::string_view name);
// Also true of a long name's key, if the part of the name that the key lacks decides.
[[nodiscard]] bool may_begin_with(std::string_view name_or_key, std::string_view prefix);

}  // namespace driftlock
