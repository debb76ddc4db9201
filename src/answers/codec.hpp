// Writes and reads questions and answers by their lists of fields. The admin socket carries JSON,
// and nodes send each other MessagePack. A long list passes through no tree of JSON values.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "src/answers/fields.hpp"
#include "src/base/result.hpp"

namespace driftlock::admin {

enum class Encoding : std::uint8_t { kJson, kMessagePack };

// Empty if the namespace has no name.
using NamespaceNames = std::function<std::string(std::uint16_t)>;

[[nodiscard]] std::string write_json(Value value, const NamespaceNames& names = {});
[[nodiscard]] std::string write(Value value, Encoding encoding);
[[nodiscard]] std::string write(const Error& error, Encoding encoding);

// Any field may be absent. Returns whether there was one that `question` does not have.
[[nodiscard]] Result<bool> read_question(std::string_view bytes, Encoding encoding, Value question);
// The Error is the node's own, or says what the answer lacks. Unknown fields are passed over.
[[nodiscard]] Status read_answer(std::string_view bytes, Encoding encoding, Value answer);

template <typename Answer>
[[nodiscard]] Result<Answer> read_answer(std::string_view bytes, Encoding encoding) {
  Answer answer;
  if (const Status read = read_answer(bytes, encoding, value_of(answer)); !read.ok())
    return read.error();
  return answer;
}

// The field `reason` of an error.
[[nodiscard]] std::string_view word_for(ErrorCode code);

}  // namespace driftlock::admin
