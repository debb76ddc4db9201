// Lists print a lock as NAMESPACE:NAME, with escapes for control characters, and operators paste
// that. A lock's own name may look the same, so every reading is tried.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <vector>

#include "src/command/admin/admin_socket.hpp"
#include "src/command/admin/phrases.hpp"

namespace driftlock::cli {

// Asks a node for the namespace with this name.
[[nodiscard]] Result<std::uint16_t> namespace_named(const Settings& settings,
                                                    const std::string& name);
// Whether the word may be a namespace's name, and so is no number.
[[nodiscard]] bool begins_with_letter(const std::string& word);

// `settings` first, and then with each other lock that its key may mean.
[[nodiscard]] std::vector<SearchSettings> readings_of(const SearchSettings& settings);

// Asks `question` for every reading, and joins the answers' `list`.
[[nodiscard]] AdminAnswer ask_about_lock(const SearchSettings& settings, nlohmann::json question,
                                         const char* list);

}  // namespace driftlock::cli
