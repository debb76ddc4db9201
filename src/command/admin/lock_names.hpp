// Lists print a lock as NAMESPACE:NAME, with escapes for control characters, and operators paste
// that. A lock's own name may look the same, so every reading is tried.
#pragma once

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

// Adds the lists of a further reading.
void append_reading(admin::Holders part, admin::Holders& whole);
void append_reading(admin::PastClaims part, admin::PastClaims& whole);

// Asks `question` for every reading, and joins the answers. `list`: the main one of an answer.
template <typename Asked, typename Answer, typename List>
[[nodiscard]] Result<Answer> ask_about_lock(const SearchSettings& settings, Asked question,
                                            List Answer::*list) {
  Answer whole;
  for (const SearchSettings& reading : readings_of(settings)) {
    question.key = reading.key;
    question.namespace_id =
        reading.has_namespace ? std::optional(reading.namespace_id) : std::nullopt;
    Result<Answer> answer = ask_admin(settings, question);
    // A name such as 12:30 may look like a lock in another team's namespace.
    if (is_refusal(answer) && !(whole.*list).empty()) continue;
    if (!answer.ok()) return answer;
    append_reading(std::move(answer).value(), whole);
  }
  return whole;
}

}  // namespace driftlock::cli
