// Values between JavaScript and C++, for the thread of their environment alone. The package's
// JavaScript has checked the types of all arguments.
#pragma once

#include <array>
#include <initializer_list>
#include <memory>
#include <string>
#include <utility>

#include "driftlock.h"
#include "node_api.hpp"

namespace driftlock::addon {

class Values {
 public:
  explicit Values(napi_env env) : env_(env) {}

  [[nodiscard]] napi_env env() const { return env_; }
  [[nodiscard]] napi_value undefined() const { return made(napi_get_undefined); }
  [[nodiscard]] napi_value boolean(bool value) const { return made(napi_get_boolean, value); }
  [[nodiscard]] napi_value number(double value) const { return made(napi_create_double, value); }
  [[nodiscard]] napi_value bigint(std::uint64_t value) const {
    return made(napi_create_bigint_uint64, value);
  }
  [[nodiscard]] napi_value string(const std::string& text) const {
    return made(napi_create_string_utf8, text.data(), text.size());
  }
  [[nodiscard]] napi_value buffer(const std::string& bytes) const {
    return made(napi_create_buffer_copy, bytes.size(), bytes.data(), nullptr);
  }
  template <typename Items, typename Convert>
  [[nodiscard]] napi_value array(const Items& items, const Convert& convert) const {
    napi_value result = made(napi_create_array);
    std::uint32_t index = 0;
    for (const auto& item : items) napi_set_element(env_, result, index++, convert(item));
    return result;
  }
  [[nodiscard]] napi_value object(
      std::initializer_list<std::pair<const char*, napi_value>> fields) const {
    napi_value result = made(napi_create_object);
    for (const auto& [name, value] : fields) napi_set_named_property(env_, result, name, value);
    return result;
  }
  // An opaque value that shares the object until the collector takes it.
  template <typename T>
  [[nodiscard]] napi_value external(const std::shared_ptr<T>& object) const {
    auto share = std::make_unique<std::shared_ptr<T>>(object);
    const napi_finalize finalize = [](napi_env, void* data, void*) {
      delete static_cast<std::shared_ptr<T>*>(data);
    };
    return made(napi_create_external, share.release(), finalize, nullptr);
  }

 private:
  template <typename Create, typename... Given>
  napi_value made(Create create, Given... given) const {
    napi_value result = nullptr;
    create(env_, given..., &result);
    return result;
  }

  napi_env env_;
};

// The arguments of a call, which are taken in order.
class Arguments : public Values {
 public:
  Arguments(napi_env of_call, napi_callback_info info) : Values(of_call) {
    std::size_t count = values_.size();
    napi_get_cb_info(env(), info, &count, values_.data(), nullptr, nullptr);
  }

  napi_value take() { return values_.at(next_++); }
  double take_number() {
    double value = 0;
    napi_get_value_double(env(), take(), &value);
    return value;
  }
  template <typename T>
  T take_integer() {
    return static_cast<T>(take_number());
  }
  // Takes milliseconds, and rounds up: a short time must not become 0, which means "none".
  std::int64_t take_duration_ns() {
    constexpr double kLongestNs = 9e18;
    const double ns = take_number() * 1e6;
    if (ns >= kLongestNs) return DRIFTLOCK_FOREVER;
    return ns > 0 && ns < 1 ? 1 : static_cast<std::int64_t>(ns);
  }
  std::uint64_t take_bigint() {
    std::uint64_t value = 0;
    bool is_lossless = false;
    napi_get_value_bigint_uint64(env(), take(), &value, &is_lossless);
    return value;
  }
  std::string take_string() {
    napi_value value = take();
    std::size_t length = 0;
    napi_get_value_string_utf8(env(), value, nullptr, 0, &length);
    std::string text(length, '\0');
    napi_get_value_string_utf8(env(), value, text.data(), length + 1, &length);
    return text;
  }
  std::string take_buffer() {
    void* data = nullptr;
    std::size_t length = 0;
    napi_get_buffer_info(env(), take(), &data, &length);
    return length == 0 ? std::string() : std::string(static_cast<const char*>(data), length);
  }
  template <typename T>
  const std::shared_ptr<T>& take_external() {
    void* data = nullptr;
    napi_get_value_external(env(), take(), &data);
    return *static_cast<const std::shared_ptr<T>*>(data);
  }

 private:
  std::array<napi_value, 21> values_{};  // a group of 16 has the most
  std::size_t next_ = 0;
};

}  // namespace driftlock::addon
