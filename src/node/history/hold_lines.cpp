#include "src/node/history/hold_lines.hpp"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "hw/os/socket_address.hpp"
#include "src/base/printable.hpp"
#include "src/node/history/json_text.hpp"

namespace driftlock {
namespace {

using nlohmann::json;

// In the order of the enumerations.
constexpr std::array<std::string_view, 5> kLineKinds{"begin", "hold", "gap", "mark", "end"};
constexpr std::array<std::string_view, 3> kHoldModes{"exclusive", "shared", "semaphore"};
constexpr std::array<std::string_view, 10> kHoldSteps{// without those that have a reason
                                                      "granted", "resumed",  "reissued", "unknown",
                                                      "moved",   "released", "died",     "expired",
                                                      "forced",  "upgraded"};
constexpr std::array<std::string_view, 6> kGapCauses{
    "start", "silent", "overload", "short_holds_dropped", "holds_dropped", "not_written"};

template <typename Names, typename Enum>
std::string_view word_for(const Names& names, Enum value) {
  return names.at(static_cast<std::size_t>(value));
}

template <typename Enum, typename Names>
Enum value_for(const Names& names, const json& word) {
  const auto found = std::ranges::find(names, word.get<std::string>());
  if (found == names.end()) throw std::invalid_argument("an unknown word");
  return static_cast<Enum>(found - names.begin());
}

// Ids are strings, because jq and JavaScript misread numbers above 2^53.
std::uint64_t id_in(const json& text) {
  return std::stoull(text.get<std::string>());
}

std::array<Nanoseconds, 2> bounds_of(const Interval& time) {
  return {time.earliest, time.latest};
}
Interval interval_in(const json& bounds) {
  return {bounds.at(0).get<Nanoseconds>(), bounds.at(1).get<Nanoseconds>()};
}

// The reverse of address_text(). Port 0 if the text is no address.
Endpoint endpoint_in(const std::string& text) {
  const std::size_t colon = text.rfind(':');
  const std::optional<SocketAddress> host = SocketAddress::parse(text.substr(0, colon));
  if (!host || colon == std::string::npos) return {};
  return host->with_port(static_cast<std::uint16_t>(std::stoul(text.substr(colon + 1)))).endpoint();
}

void write_hold(const HoldRecord& hold, JsonText& object) {
  const HoldOwner& owner = *hold.owner;
  const std::string shown = printable(hold.key);
  object.add("namespace", hold.namespace_id)
      .add("key", shown)
      .add("mode", word_for(kHoldModes, hold.mode))
      .add("state", is_end(hold.step) ? to_string(hold.step) : word_for(kHoldSteps, hold.step))
      .add("token", std::to_string(hold.token))
      .add_list("began", bounds_of(hold.began))
      .add("arrived_ns", hold.arrived_ns)
      .add("client", std::to_string(owner.client_id))
      .add("session", std::to_string(owner.session_id))
      .add("who", owner.description);
  if (shown != hold.key) object.add_bytes("key_bytes", hold.key);
  if (!reason_of(hold.step).empty()) object.add("reason", reason_of(hold.step));
  if (is_end(hold.step)) object.add_list("ended", bounds_of(hold.ended));
  if (hold.has_grant) object.add("waited_us", hold.waited_us);
  if (hold.suspensions != 0) object.add("suspensions", hold.suspensions);
  if (hold.count > 1)
    object.add("count", hold.count).add("last_token", std::to_string(hold.last_token));
  if (owner.address.udp_port != 0) object.add("address", address_text(owner.address));
}

HoldRecord read_hold(const json& object) {
  HoldRecord hold;
  hold.namespace_id = object.at("namespace");
  hold.key = object.at("key");
  if (object.contains("key_bytes")) {
    const auto bytes = object["key_bytes"].get<std::vector<std::uint8_t>>();
    hold.key.assign(bytes.begin(), bytes.end());
  }
  if (hold.key.empty() || hold.key.size() > wire::kKeyBytesMax)
    throw std::invalid_argument("no key");
  hold.mode = value_for<wire::Mode>(kHoldModes, object.at("mode"));
  if (object.at("state") != to_string(HoldStep::kWaitRefused))
    hold.step = value_for<HoldStep>(kHoldSteps, object.at("state"));
  for (const HoldStep step :
       {HoldStep::kSteppedDown, HoldStep::kOverlong, HoldStep::kWithdrawn, HoldStep::kNotServed,
        HoldStep::kNotResumed, HoldStep::kFailed, HoldStep::kTakenBack, HoldStep::kWaitTimedOut,
        HoldStep::kWaitCancelled, HoldStep::kWaitAbandoned, HoldStep::kWaitRefused,
        HoldStep::kGivenUp, HoldStep::kYielded, HoldStep::kCheckFailed}) {
    if (object.value("reason", "") == reason_of(step)) hold.step = step;
  }
  hold.token = id_in(object.at("token"));
  hold.count = object.value("count", 1U);
  hold.last_token = hold.count > 1 ? id_in(object.at("last_token")) : hold.token;
  hold.began = interval_in(object.at("began"));
  if (is_end(hold.step)) hold.ended = interval_in(object.at("ended"));
  hold.arrived_ns = object.at("arrived_ns");
  hold.has_grant = object.contains("waited_us");
  hold.suspensions = object.value("suspensions", 0U);
  hold.waited_us = object.value("waited_us", 0U);
  hold.owner = std::make_shared<HoldOwner>(
      HoldOwner{id_in(object.at("client")), id_in(object.at("session")), object.at("who"), {}});
  hold.owner->address = endpoint_in(object.value("address", ""));
  return hold;
}

}  // namespace

std::string write_line(const HistoryLine& line, const std::string& utc) {
  JsonText object;
  object.add("at", utc)
      .add("kind", word_for(kLineKinds, line.kind))
      .add("node", line.node)
      .add("start", std::to_string(line.start))
      .add("time_ns", line.time_ns);
  if (line.kind == HistoryLine::Kind::kBegin) object.add("format", 1);
  if (line.kind == HistoryLine::Kind::kHold) write_hold(line.hold, object);
  if (line.kind == HistoryLine::Kind::kGap)
    object.add("cause", word_for(kGapCauses, line.gap.cause))
        .add_list("time", bounds_of(line.gap.time));
  return object.finish() + "\n";
}

std::optional<HistoryLine> read_line(std::string_view text) {
  try {
    const json object = json::parse(text);
    HistoryLine line{.kind = value_for<HistoryLine::Kind>(kLineKinds, object.at("kind")),
                     .node = object.at("node"),
                     .start = id_in(object.at("start")),
                     .time_ns = object.at("time_ns")};
    if (line.kind == HistoryLine::Kind::kHold) line.hold = read_hold(object);
    if (line.kind == HistoryLine::Kind::kGap) {
      line.gap = {value_for<HistoryGap::Cause>(kGapCauses, object.at("cause")),
                  interval_in(object.at("time"))};
    }
    return line;
  } catch (const std::exception&) {
    return std::nullopt;
  }
}

}  // namespace driftlock
