#include "src/client/blocking/kept.hpp"

#include <charconv>

#include "src/base/formatted.hpp"
#include "src/base/text_lists.hpp"

namespace driftlock {
namespace {

constexpr std::string_view kHandlePrefix = "dlk1:";
constexpr std::size_t kSecretDigits = 16;

bool is_plain_in_handle(char each) {
  return (each >= 'a' && each <= 'z') || (each >= 'A' && each <= 'Z') ||
         (each >= '0' && each <= '9') || std::string_view("-._~/").find(each) != std::string::npos;
}

template <typename Number>
bool read_whole(std::string_view digits, Number& number, int base) {
  const auto [end, error] = std::from_chars(digits.begin(), digits.end(), number, base);
  return error == std::errc() && end == digits.end();
}

// Takes a number and the colon after it from the front of `text`.
template <typename Number>
bool take_field(std::string_view& text, Number& number, int base) {
  const std::size_t colon = text.find(':');
  if (colon == std::string_view::npos || !read_whole(text.substr(0, colon), number, base))
    return false;
  text.remove_prefix(colon + 1);
  return true;
}

bool read_key(std::string_view text, client::LockName& name) {
  for (; !text.empty() && name.length < name.bytes.size(); ++name.length) {
    std::uint8_t& byte = name.bytes[name.length] = static_cast<std::uint8_t>(text.front());
    const bool is_escaped = text.front() == '%';
    const bool is_sound = is_escaped ? text.size() >= 3 && read_whole(text.substr(1, 2), byte, 16)
                                     : is_plain_in_handle(text.front());
    if (!is_sound) return false;
    text.remove_prefix(is_escaped ? 3 : 1);
  }
  return text.empty() && name.length != 0;
}

Result<wire::Reply> ask_to_store(Client& client, wire::Op op, const client::LockName& name,
                                 std::uint64_t token, std::uint64_t argument,
                                 std::string_view text = {}) {
  client::Operation operation;
  operation.op = op;
  operation.name = name;
  operation.token = token;
  operation.set_argument(argument);
  operation.text = text;
  operation.patience_ns = client.patience_ns();
  const Result<client::Completion> answer = client.call(operation);
  if (!answer.ok()) return answer.error();
  return answer->reply;
}

}  // namespace

Result<KeptHandle> KeptHandle::parse(std::string_view text) {
  text = stripped(text);  // it may come from a file
  KeptHandle handle;
  std::string_view rest = text.substr(std::min(text.size(), kHandlePrefix.size()));
  if (text.starts_with(kHandlePrefix) && take_field(rest, handle.name.namespace_id, 10) &&
      take_field(rest, handle.token, 10) && rest.find(':') == kSecretDigits &&
      take_field(rest, handle.secret, 16) && read_key(rest, handle.name)) {
    return handle;
  }
  return Error{
      "this is not the handle of a kept lock, which has the form dlk1:NAMESPACE:TOKEN:SECRET:NAME"};
}

std::string KeptHandle::text() const {
  std::string text =
      formatted("{}{}:{}:{:0{}x}:", kHandlePrefix, name.namespace_id, token, secret, kSecretDigits);
  for (const char each : name.text()) {
    text += is_plain_in_handle(each) ? std::string(1, each)
                                     : formatted("%{:02X}", static_cast<std::uint8_t>(each));
  }
  return text;
}

Result<wire::Reply> keep_lock(Client& client, const Lock& lock, Nanoseconds for_ns) {
  if (!lock.is_granted()) {
    wire::Reply lost;
    lost.status = wire::Status::kNotHeld;
    return lost;
  }
  return ask_to_store(client, wire::Op::kKeepFor, {client.namespace_id(), lock.key()}, lock.token(),
                      static_cast<std::uint64_t>(for_ns));
}

KeptHandle handle_of(const Client& client, const Lock& lock, const wire::Reply& kept) {
  return {
      {client.namespace_id(), lock.key()}, lock.token(), wire::as<wire::StoreReply>(kept).secret};
}

Result<wire::Reply> extend_kept(Client& client, const KeptHandle& handle, Nanoseconds for_ns) {
  return ask_to_store(client, wire::Op::kKeepFor, handle.name, handle.token,
                      static_cast<std::uint64_t>(for_ns),
                      {reinterpret_cast<const char*>(&handle.secret), sizeof(handle.secret)});
}

// If an answer is lost, the repeat finds the lock gone. So this first asks whether it is kept.
Result<wire::Reply> release_kept(Client& client, const KeptHandle& handle) {
  Result<wire::Reply> before = extend_kept(client, handle, 1);
  if (!before.ok()) return before;
  Result<wire::Reply> after =
      ask_to_store(client, wire::Op::kEndKept, handle.name, handle.token, handle.secret);
  if (after.ok() && after->status == wire::Status::kNotHeld && before->status == wire::Status::kOk)
    after->status = wire::Status::kOk;
  return after;
}

bool may_be_stored_later(const Result<wire::Reply>& answer) {
  return answer.ok() && answer->status == wire::Status::kNotStored;
}

Status check_value(std::string_view value) {
  if (value.size() <= wire::kValueBytesMax) return done();
  return Error{"a value has " + std::to_string(wire::kValueBytesMax) + " bytes at most, this one " +
               std::to_string(value.size())};
}

// The host's clock never steps back, so it numbers the values of one hold.
Result<wire::Reply> set_value(Client& client, std::string_view key, std::uint64_t token,
                              std::string_view value, std::optional<Nanoseconds> since_ns) {
  if (const Status fits = check_value(value); !fits.ok()) return fits.error();
  return ask_to_store(client, wire::Op::kSetValue, {client.namespace_id(), key}, token,
                      static_cast<std::uint64_t>(since_ns.value_or(client.local_ns())), value);
}

}  // namespace driftlock
