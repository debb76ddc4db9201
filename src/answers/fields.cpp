#include "src/answers/fields.hpp"

#include <cmath>

namespace driftlock::admin::shapes {

Scalar scalar_of(const AnyScalar& any) {
  if (const auto* text = std::get_if<std::string>(&any)) return std::string_view(*text);
  if (const auto* flag = std::get_if<bool>(&any)) return *flag;
  return std::get<std::int64_t>(any);
}

bool take(AnyScalar& any, const Scalar& scalar) {
  if (const auto* text = std::get_if<std::string_view>(&scalar)) {
    any = std::string(*text);
  } else if (const auto* flag = std::get_if<bool>(&scalar)) {
    any = *flag;
  } else if (const auto number = whole_number(scalar, INT64_MIN, INT64_MAX)) {
    any = static_cast<std::int64_t>(*number);
  } else {
    return false;
  }
  return true;
}

// People write a long time as 3600e9.
std::optional<std::uint64_t> whole_number(const Scalar& scalar, std::int64_t lowest,
                                          std::uint64_t highest) {
  const auto within = [&](auto number) {
    const bool fits =
        std::cmp_greater_equal(number, lowest) && std::cmp_less_equal(number, highest);
    return fits ? std::optional(static_cast<std::uint64_t>(number)) : std::nullopt;
  };
  if (const auto* number = std::get_if<std::uint64_t>(&scalar)) return within(*number);
  if (const auto* number = std::get_if<std::int64_t>(&scalar)) return within(*number);
  const auto* real = std::get_if<double>(&scalar);
  if (real == nullptr || !(std::abs(*real) < 9e18)) return std::nullopt;
  return within(static_cast<std::int64_t>(*real));
}

std::optional<double> real_number(const Scalar& scalar) {
  if (const auto* real = std::get_if<double>(&scalar)) return *real;
  if (const auto* number = std::get_if<std::uint64_t>(&scalar)) return static_cast<double>(*number);
  if (const auto* number = std::get_if<std::int64_t>(&scalar)) return static_cast<double>(*number);
  return std::nullopt;
}

}  // namespace driftlock::admin::shapes
