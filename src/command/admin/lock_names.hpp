// Lists print a lock as NAMESPACE:NAME, and operators paste that. A lock's own name may look the
// same, so both readings are tried, unless the user has named a namespace.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>

#include "src/command/admin/admin_socket.hpp"
#include "src/command/admin/phrases.hpp"

namespace driftlock::cli {

// Asks a node for the namespace with this name.
[[nodiscard]] Result<std::uint16_t> namespace_named(const Settings& settings,
                                                    const std::string& name);
// Whether the word may be a namespace's name, and so is no number.
[[nodiscard]] bool begins_with_letter(const std::string& word);

// `settings` with its key read as NAMESPACE:NAME; nothing if it cannot be read so.
[[nodiscard]] std::optional<SearchSettings> read_as_printed(const SearchSettings& settings);

// Asks `question`. If the answer's `list` is empty, asks again for the lock as it is printed.
[[nodiscard]] AdminAnswer ask_about_lock(const SearchSettings& settings, nlohmann::json question,
                                         const char* list);

}  // namespace driftlock::cli
