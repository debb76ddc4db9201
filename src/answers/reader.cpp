// The reading half of codec.hpp.
#include <nlohmann/json.hpp>

#include "src/answers/codec.hpp"
#include "src/answers/refusal.hpp"

namespace driftlock::admin {
namespace {

// Takes the events of nlohmann's parsers, and puts each value into its member.
class Binder final : public Fields {
 public:
  explicit Binder(Value whole, RefusedQuestion* refusal = nullptr)
      : next_(whole), refusal_(refusal) {}

  [[nodiscard]] Status read(std::string_view bytes, Encoding encoding) {
    using Format = nlohmann::json::input_format_t;
    const Format format = encoding == Encoding::kJson ? Format::json : Format::msgpack;
    if (nlohmann::json::sax_parse(bytes.begin(), bytes.end(), this, format)) return done();
    return Error{trouble_.empty() ? "a field has the wrong type: " + name_ : trouble_};
  }
  [[nodiscard]] const std::string& lacking() const { return lacking_; }
  [[nodiscard]] bool has_unknown() const { return has_unknown_; }

  // JSON has no NaN, so a writer puts null in its place.
  bool null() {
    static_cast<void>(take_place());
    return !frames_.empty();
  }
  bool boolean(bool flag) { return set(flag); }
  bool number_integer(std::int64_t number) { return set(number); }
  bool number_unsigned(std::uint64_t number) { return set(number); }
  bool number_float(double number, const std::string& /*text*/) { return set(number); }
  bool string(std::string& text) { return set(std::string_view(text)); }
  static bool binary(nlohmann::json::binary_t& /*bytes*/) { return false; }
  bool start_array(std::size_t /*size*/) { return begin(true); }
  bool start_object(std::size_t /*size*/) { return begin(false); }
  bool end_array() { return end(); }
  bool end_object() { return end(); }
  bool parse_error(std::size_t /*at*/, const std::string& /*token*/, const std::exception& error) {
    trouble_ = error.what();
    return false;
  }

  bool key(std::string& name) {
    if (skipped_ != 0) return true;
    name_ = name;
    Frame& frame = frames_.back();
    // A refusal's reason follows its error. An answer may have a `reason` of its own.
    if (refusal_ != nullptr && frames_.size() == 1 &&
        (name == "error" || (name == "reason" && refusal_->error))) {
      next_ = name == "error" ? value_of(refusal_->error) : value_of(refusal_->reason);
    } else if (frame.value.shape->kind == Shape::Kind::kMap) {
      next_ = frame.value.shape->add(frame.value.place, name);
    } else {
      next_ = member_named(frame, name);
    }
    return true;
  }

  void visit(std::string_view name, Value value, FieldFlags flags) override {
    if ((flags & kDerived) == 0) members_.push_back({name, value, flags});
  }

 private:
  struct Member {
    std::string_view name;
    Value value;
    FieldFlags flags = 0;
    bool is_read = false;
  };
  struct Frame {
    Value value;
    std::size_t first = 0;  // in members_
    std::size_t last_found = 0;
    Value of_bytes{};  // the member whose bytes are being read
  };

  // Fields mostly come in the order of their list, so the search begins at the last one.
  Value member_named(Frame& frame, std::string_view name) {
    const std::span members = std::span(members_).subspan(frame.first);
    const bool is_bytes = name.ends_with("_bytes");
    if (is_bytes) name.remove_suffix(std::string_view("_bytes").size());
    for (std::size_t i = 0, at = frame.last_found; i < members.size(); ++i, ++at) {
      if (at == members.size()) at = 0;
      Member& member = members[at];
      if (member.name != name || (is_bytes && (member.flags & kBytes) == 0)) continue;
      frame.last_found = at;
      const bool was_read = std::exchange(member.is_read, true);
      if (!is_bytes) return was_read && (member.flags & kBytes) != 0 ? Value{} : member.value;
      frame.of_bytes = member.value;
      bytes_.clear();
      return value_of(bytes_);
    }
    has_unknown_ = true;
    return {};
  }

  // No place if the value is to be passed over.
  Value take_place() {
    if (skipped_ != 0) return {};
    if (frames_.empty() || frames_.back().value.shape->kind != Shape::Kind::kList)
      return std::exchange(next_, {});
    return frames_.back().value.shape->add(frames_.back().value.place, "");
  }
  Value take_content() {
    const Value value = take_place();
    const bool is_optional = value.place != nullptr && value.shape->kind == Shape::Kind::kOptional;
    return is_optional ? value.shape->add(value.place, "") : value;
  }

  bool set(const Scalar& scalar) {
    const Value value = take_content();
    return value.place == nullptr ||
           (value.shape->kind == Shape::Kind::kScalar && value.shape->set(value.place, scalar));
  }

  bool begin(bool is_list) {
    const Value value = take_content();
    if (value.place == nullptr) return ++skipped_ != 0;
    const Shape::Kind kind = value.shape->kind;
    if (kind == Shape::Kind::kScalar || is_list != (kind == Shape::Kind::kList)) return false;
    frames_.push_back({.value = value, .first = members_.size()});
    if (kind == Shape::Kind::kObject) value.shape->visit(value.place, *this);
    return true;
  }

  bool end() {
    if (skipped_ != 0) return skipped_-- != 0;
    const Frame frame = frames_.back();
    frames_.pop_back();
    for (const Member& member : std::span(members_).subspan(frame.first)) {
      const bool may_lack = (member.flags & (kMayLack | kUnlessEmpty)) != 0 ||
                            member.value.shape->kind == Shape::Kind::kOptional;
      if (!member.is_read && !may_lack && lacking_.empty()) lacking_ = member.name;
    }
    members_.resize(frame.first);
    if (frame.value.place != &bytes_) return true;
    const Value name = frames_.back().of_bytes;
    const std::string text(bytes_.begin(), bytes_.end());
    return name.shape->set(name.place, std::string_view(text));
  }

  Value next_;
  RefusedQuestion* const refusal_;
  std::vector<Frame> frames_;
  std::vector<Member> members_;  // of all open objects
  std::vector<std::uint8_t> bytes_;
  std::size_t skipped_ = 0;  // the depth within a value that is passed over
  std::string name_;         // of the last field
  std::string trouble_;
  std::string lacking_;
  bool has_unknown_ = false;
};

}  // namespace

Result<bool> read_question(std::string_view bytes, Encoding encoding, Value question) {
  Binder binder(question);
  if (const Status read = binder.read(bytes, encoding); !read.ok())
    return Error{read.error().message, ErrorCode::kUsage};
  return binder.has_unknown();
}

Status read_answer(std::string_view bytes, Encoding encoding, Value answer) {
  RefusedQuestion refusal;
  Binder binder(answer, &refusal);
  if (const Status read = binder.read(bytes, encoding); !read.ok())
    return Error{"the node's answer cannot be read: " + read.error().message, ErrorCode::kNoAnswer};
  if (refusal.error) {
    const auto* const word = std::ranges::find(kErrorWords, refusal.reason);
    return Error{*refusal.error, word == kErrorWords.end()
                                     ? ErrorCode::kRefused
                                     : static_cast<ErrorCode>(word - kErrorWords.begin())};
  }
  if (binder.lacking().empty()) return done();
  return Error{"the node's answer lacks the field " + binder.lacking(), ErrorCode::kNoAnswer};
}

}  // namespace driftlock::admin
