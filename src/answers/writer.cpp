// The writing half of codec.hpp.
#include <array>
#include <charconv>
#include <nlohmann/json.hpp>

#include "src/answers/codec.hpp"
#include "src/answers/refusal.hpp"
#include "src/base/json_names.hpp"

namespace driftlock::admin {
namespace {

using enum Shape::Kind;

bool is_left_out(Value value, FieldFlags flags) {
  return (value.shape->kind == kOptional || (flags & kUnlessEmpty) != 0) &&
         value.shape->is_empty(value.place);
}

// The value in an optional, or no place if it is empty. Any other value is its own content.
Value content_of(Value value) {
  struct Content final : Fields {
    Value found;
    void visit(std::string_view /*name*/, Value inner, FieldFlags /*flags*/) override {
      found = inner;
    }
  } content;
  if (value.shape->kind != kOptional) return value;
  value.shape->visit(value.place, content);
  return content.found;
}

class JsonWriter final : public Fields {
 public:
  explicit JsonWriter(const NamespaceNames& names) : names_(names) {}

  void write(Value value) {
    if (value.place == nullptr) {
      text_ += "null";
    } else if (value.shape->kind == kScalar) {
      std::visit([this](auto scalar) { put(scalar); }, value.shape->get(value.place));
    } else {
      const Shape::Kind outer = std::exchange(within_, value.shape->kind);
      text_ += within_ == kList ? '[' : '{';
      value.shape->visit(value.place, *this);
      text_ += within_ == kList ? ']' : '}';
      within_ = outer;
    }
  }
  [[nodiscard]] std::string finish() { return std::move(text_); }

  void visit(std::string_view name, Value value, FieldFlags flags) override {
    if (within_ == kObject && is_left_out(value, flags)) return;
    begin_member(name);
    const Value content = content_of(value);
    write(content);
    if ((flags & (kId | kBytes | kNamespace)) != 0)
      add_other_form(name, content.shape->get(content.place), flags);
  }

 private:
  void begin_member(std::string_view name, std::string_view suffix = "") {
    if (text_.back() != '[' && text_.back() != '{') text_ += ',';
    if (within_ == kList) return;
    if (within_ == kMap) {
      put(name);
      text_ += ':';
    } else {
      text_.append(1, '"').append(name).append(suffix).append("\":");
    }
  }

  void add_other_form(std::string_view name, const Scalar& scalar, FieldFlags flags) {
    if ((flags & kId) != 0) {
      begin_member(name, "_text");
      text_ += '"';
      put(std::get<std::uint64_t>(scalar));
      text_ += '"';
    } else if ((flags & kNamespace) != 0) {
      const auto id = static_cast<std::uint16_t>(std::get<std::uint64_t>(scalar));
      const std::string known = names_ ? names_(id) : "";
      if (known.empty()) return;
      begin_member(name, "_name");
      put(std::string_view(known));
    } else if (const auto bytes = std::get<std::string_view>(scalar); !is_utf8(bytes)) {
      begin_member(name, "_bytes");
      text_ += nlohmann::json(std::vector<std::uint8_t>(bytes.begin(), bytes.end())).dump();
    }
  }

  void put(bool flag) { text_ += flag ? "true" : "false"; }
  void put(double number) { text_ += nlohmann::json(number).dump(); }
  void put(std::integral auto number) {
    std::array<char, 20> digits;
    text_.append(digits.data(), std::to_chars(digits.begin(), digits.end(), number).ptr);
  }
  void put(std::string_view text) {
    const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
    if (std::ranges::all_of(text, is_plain)) {
      text_.append(1, '"').append(text).append(1, '"');
    } else {
      text_ += nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
    }
  }

  const NamespaceNames& names_;
  Shape::Kind within_ = kObject;
  std::string text_;
};

// MessagePack has 64 bits for a number and any bytes for a string, so no field needs another form.
nlohmann::json tree_of(Value value) {
  struct Members final : Fields {
    Shape::Kind kind = kObject;
    nlohmann::json tree;
    void visit(std::string_view name, Value member, FieldFlags flags) override {
      if (kind == kList) return tree.push_back(tree_of(content_of(member)));
      if (kind == kMap || !is_left_out(member, flags))
        tree[std::string(name)] = tree_of(content_of(member));
    }
  } members;
  if (value.place == nullptr) return nullptr;
  if (value.shape->kind == kScalar) {
    return std::visit([](auto scalar) { return nlohmann::json(scalar); },
                      value.shape->get(value.place));
  }
  members.kind = value.shape->kind;
  members.tree = members.kind == kList ? nlohmann::json::array() : nlohmann::json::object();
  value.shape->visit(value.place, members);
  return std::move(members.tree);
}

}  // namespace

std::string write_json(Value value, const NamespaceNames& names) {
  JsonWriter writer(names);
  writer.write(value);
  return writer.finish();
}

std::string write(Value value, Encoding encoding) {
  if (encoding == Encoding::kJson) return write_json(value);
  std::string bytes;
  nlohmann::json::to_msgpack(tree_of(value), bytes);
  return bytes;
}

std::string write(const Error& error, Encoding encoding) {
  return write(value_of(RefusedQuestion{error.message, std::string(word_for(error.code))}),
               encoding);
}

std::string_view word_for(ErrorCode code) {
  return kErrorWords.at(std::to_underlying(code));
}

}  // namespace driftlock::admin
