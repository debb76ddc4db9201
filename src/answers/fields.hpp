// How a question or an answer of the admin socket lists its fields. That one list serves to write
// it and to read it (codec.hpp), so the node and the command cannot disagree about a field.
//
//   struct Wait {
//     std::uint64_t session_id = 0;
//     void fields(auto& f) { f("session_id", session_id, kId); }
//   };
//
// A member is a bool, a number, a string, an enumeration with words_of(), such a struct, or a
// vector, an optional or a map by strings of those. An empty optional is left out.
#pragma once

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace driftlock::admin {

// Without a flag a field is always written, and an answer that lacks it is refused.
using FieldFlags = unsigned;
inline constexpr FieldFlags kMayLack = 1U << 0;      // in what is read
inline constexpr FieldFlags kUnlessEmpty = 1U << 1;  // left out if it is 0, false or empty
inline constexpr FieldFlags kDerived = 1U << 2;      // written, and never read
// Above 2^53, which jq and JavaScript misread. So NAME_text has it as a string too.
inline constexpr FieldFlags kId = 1U << 3;
// Any bytes. If they are not UTF-8, NAME_bytes has them as numbers too.
inline constexpr FieldFlags kBytes = 1U << 4;
inline constexpr FieldFlags kNamespace = 1U << 5;  // a node adds NAME_name

using Scalar = std::variant<bool, std::int64_t, std::uint64_t, double, std::string_view>;
// A member whose type only its value tells.
using AnyScalar = std::variant<std::int64_t, bool, std::string>;

class Fields;
struct Shape;

// A member of any type. It hides the type so that codec.cpp is compiled once.
struct Value {
  void* place = nullptr;
  const Shape* shape = nullptr;
};

struct Shape {
  enum class Kind : std::uint8_t { kScalar, kObject, kList, kMap, kOptional };
  Kind kind = Kind::kScalar;
  Scalar (*get)(const void* place) = nullptr;
  bool (*set)(void* place, const Scalar& scalar) = nullptr;  // false: it does not fit
  void (*visit)(void* place, Fields& fields) = nullptr;      // each member or element
  Value (*add)(void* place, std::string_view key) = nullptr;
  bool (*is_empty)(const void* place) = nullptr;
};

template <typename T>
[[nodiscard]] Value value_of(const T& member);

class Fields {
 public:
  virtual ~Fields() = default;
  template <typename T>
  void operator()(std::string_view name, T& member, FieldFlags flags = 0) {
    visit(name, value_of(member), flags);
  }
  virtual void visit(std::string_view name, Value value, FieldFlags flags) = 0;
};

namespace shapes {

template <typename T, template <typename...> typename Template>
inline constexpr bool kIs = false;
template <template <typename...> typename Template, typename... Arguments>
inline constexpr bool kIs<Template<Arguments...>, Template> = true;

[[nodiscard]] Scalar scalar_of(const AnyScalar& any);
[[nodiscard]] bool take(AnyScalar& any, const Scalar& scalar);
// Nothing unless the scalar is a number within the limits.
[[nodiscard]] std::optional<std::uint64_t> whole_number(const Scalar& scalar, std::int64_t lowest,
                                                        std::uint64_t highest);
[[nodiscard]] std::optional<double> real_number(const Scalar& scalar);

template <typename T>
Scalar get(const void* place) {
  const T& member = *static_cast<const T*>(place);
  if constexpr (std::same_as<T, AnyScalar>) {
    return scalar_of(member);
  } else if constexpr (std::is_enum_v<T>) {
    return words_of(member)[std::to_underlying(member)];
  } else if constexpr (std::same_as<T, std::string>) {
    return std::string_view(member);
  } else if constexpr (std::same_as<T, bool> || std::same_as<T, double>) {
    return member;
  } else {
    return std::conditional_t<std::is_signed_v<T>, std::int64_t, std::uint64_t>{member};
  }
}

template <typename T>
bool set(void* place, const Scalar& scalar) {
  T& member = *static_cast<T*>(place);
  const auto assign = [&member](const auto& found) {
    if (found) member = static_cast<T>(*found);
    return static_cast<bool>(found);
  };
  if constexpr (std::same_as<T, AnyScalar>) {
    return take(member, scalar);
  } else if constexpr (std::is_enum_v<T>) {
    const auto* word = std::get_if<std::string_view>(&scalar);
    const std::span<const std::string_view> words = words_of(member);
    const auto found = word == nullptr ? words.end() : std::find(words.begin(), words.end(), *word);
    return assign(found == words.end() ? std::nullopt : std::optional(found - words.begin()));
  } else if constexpr (std::same_as<T, std::string>) {
    return assign(std::get_if<std::string_view>(&scalar));
  } else if constexpr (std::same_as<T, bool>) {
    return assign(std::get_if<bool>(&scalar));
  } else if constexpr (std::same_as<T, double>) {
    return assign(real_number(scalar));
  } else {
    using Limits = std::numeric_limits<T>;
    return assign(whole_number(scalar, Limits::min(), Limits::max()));
  }
}

template <typename T>
void visit(void* place, Fields& fields) {
  T& member = *static_cast<T*>(place);
  if constexpr (kIs<T, std::optional>) {
    if (member) fields("", *member);
  } else if constexpr (kIs<T, std::map>) {
    for (auto& [key, each] : member) fields(key, each);
  } else if constexpr (kIs<T, std::vector>) {
    for (auto& each : member) fields("", each);
  } else {
    member.fields(fields);
  }
}

template <typename T>
Value add(void* place, [[maybe_unused]] std::string_view key) {
  T& member = *static_cast<T*>(place);
  if constexpr (kIs<T, std::optional>) {
    return value_of(member.emplace(typename T::value_type{}));
  } else if constexpr (kIs<T, std::map>) {
    return value_of(member[std::string(key)]);
  } else {
    return value_of(member.emplace_back());
  }
}

template <typename T>
bool is_empty(const void* place) {
  const T& member = *static_cast<const T*>(place);
  if constexpr (kIs<T, std::optional>) {
    return !member;
  } else if constexpr (requires { member.empty(); }) {
    return member.empty();
  } else {
    return member == T{};
  }
}

template <typename T>
constexpr Shape shape_of() {
  using enum Shape::Kind;
  if constexpr (kIs<T, std::optional> || kIs<T, std::map> || kIs<T, std::vector>) {
    return {.kind = kIs<T, std::optional> ? kOptional : (kIs<T, std::map> ? kMap : kList),
            .visit = visit<T>,
            .add = add<T>,
            .is_empty = is_empty<T>};
  } else if constexpr (requires(T object, Fields & fields) { object.fields(fields); }) {
    return {.kind = kObject, .visit = visit<T>};
  } else {
    return {.get = get<T>, .set = set<T>, .is_empty = is_empty<T>};
  }
}

}  // namespace shapes

// Writing changes nothing, so one fields() serves a constant object too.
template <typename T>
Value value_of(const T& member) {
  static constexpr Shape kShape = shapes::shape_of<T>();
  return {const_cast<T*>(&member), &kShape};
}

}  // namespace driftlock::admin
