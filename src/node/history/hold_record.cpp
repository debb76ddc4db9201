#include "src/node/history/hold_record.hpp"

#include <algorithm>
#include <charconv>
#include <type_traits>

#include "src/base/text_hash.hpp"
#include "src/cluster/records/bytes.hpp"
#include "src/wire/client_description.hpp"

namespace driftlock {
namespace {

constexpr std::uint32_t kExcerptsMagic = 0x31484C44;  // "DLH1"

// The layout, for both directions: `io` writes or reads each field.
template <typename Io, typename Excerpts>
void visit_excerpts(Io& io, Excerpts& excerpts) {
  const auto fields = [&io](auto&... each) { (io.field(each), ...); };
  io.list(excerpts, [&](auto& excerpt) {
    fields(excerpt.node, excerpt.start, excerpt.is_copy, excerpt.is_truncated, excerpt.last_change,
           excerpt.known_until_ns);
    io.list(excerpt.gaps,
            [&](auto& gap) { fields(gap.cause, gap.time.earliest, gap.time.latest); });
    io.list(excerpt.holds, [&](auto& hold) {
      fields(hold.namespace_id, hold.key, hold.token, hold.last_token, hold.count, hold.mode,
             hold.step, hold.has_grant, hold.began.earliest, hold.began.latest, hold.ended.earliest,
             hold.ended.latest, hold.waited_us, hold.arrived_ns);
      auto& owner = io.owner(hold);
      fields(owner.client_id, owner.session_id, owner.description, owner.address.udp_port,
             owner.address.ipv4);
      for (auto& byte : owner.address.ipv6) fields(byte);
    });
  });
}

// These follow the excerpts only if a hold was suspended, because earlier releases read no more.
template <typename Excerpts, typename Visit>
void visit_suspensions(Excerpts& excerpts, const Visit& visit) {
  for (auto& excerpt : excerpts) {
    for (auto& hold : excerpt.holds) visit(hold.suspensions);
  }
}

template <typename T>
using StoredAs = std::conditional_t<sizeof(T) == 1, std::uint8_t, T>;

struct ExcerptWriter {
  cluster::Writer bytes;

  void field(const std::string& text) { bytes.text(text); }
  // Earlier releases know no later step. restore_reason() finds it in the owner's description. They
  // never ask for failed waits.
  void field(HoldStep step) {
    bytes.put(static_cast<std::uint8_t>(
        step > HoldStep::kNotResumed && !is_failed_wait(step) ? HoldStep::kReleased : step));
  }
  template <typename T>
  void field(const T& value) {
    bytes.put(static_cast<StoredAs<T>>(value));
  }
  template <typename T, typename Visit>
  void list(const std::vector<T>& items, const Visit& visit) {
    bytes.put(static_cast<std::uint32_t>(items.size()));
    for (const T& item : items) visit(item);
  }
  static const HoldOwner& owner(const HoldRecord& hold) { return *hold.owner; }
};

struct ExcerptReader {
  cluster::Reader bytes;

  void field(std::string& text) { text = bytes.text(); }
  template <typename T>
  void field(T& value) {
    value = static_cast<T>(bytes.get<StoredAs<T>>());
  }
  template <typename T, typename Visit>
  void list(std::vector<T>& items, const Visit& visit) {
    for (auto left = bytes.get<std::uint32_t>(); left > 0 && !bytes.failed(); --left)
      visit(items.emplace_back());
  }
  static HoldOwner& owner(HoldRecord& hold) {
    return *(hold.owner = std::make_shared<HoldOwner>());
  }
};

// Stands in for a token, and is above all tokens.
std::uint64_t id_of_wait(const HoldRecord& wait) {
  const std::string facts = cluster::Writer()
                                .put(wait.owner->session_id)
                                .put(wait.began.earliest)
                                .put(wait.namespace_id)
                                .take();
  return TextHash().add(facts).add(wait.key).value() | std::uint64_t{1} << 63U;
}

void restore_reason(HoldRecord& hold) {
  if (hold.step != HoldStep::kReleased) return;
  const std::string_view reason = ClientDescription::value_in(hold.owner->description, "reason");
  for (const HoldStep step : {HoldStep::kFailed, HoldStep::kTakenBack, HoldStep::kGivenUp,
                              HoldStep::kYielded, HoldStep::kCheckFailed}) {
    if (reason == reason_of(step)) hold.step = step;
  }
}

}  // namespace

bool HoldRecord::is_short() const {
  return (step == HoldStep::kReleased || is_failed_wait(step)) &&
         (count > 1 || instant_of(ended) - instant_of(began) < HoldTrail::kLongHoldNs);
}

bool HoldRecord::has_travelled() const {
  return !has_grant || step == HoldStep::kMoved || arrived_ns != instant_of(began);
}

std::string_view HoldRecord::cause() const {
  return is_explained(step) ? ClientDescription::value_in(owner->description, "cause") : "";
}

std::string_view HoldRecord::successor() const {
  return is_explained(step) ? ClientDescription::value_in(owner->description, "successor") : "";
}

std::uint8_t HoldRecord::priority() const {
  const std::string_view digits = ClientDescription::value_in(owner->description, "priority");
  std::uint8_t priority = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), priority);
  return priority;
}

void HoldRecord::explain_end(const std::string& cause, const std::string& successor) {
  owner = std::make_shared<HoldOwner>(*owner);
  owner->description += "\ncause=" + cause + "\nsuccessor=" + successor + "\nreason=";
  owner->description += reason_of(step);
}

void HoldRecord::inherit(const HoldRecord& other) {
  if (owner->description.empty() && other.owner->address.udp_port != 0) owner = other.owner;
  suspensions = std::max(suspensions, other.suspensions);
  if (has_grant || (!other.has_grant && other.began.latest >= began.latest)) return;
  has_grant = other.has_grant;
  began = other.began;
  waited_us = other.waited_us;
}

HoldRecord record_of(const HoldEvent& event, std::shared_ptr<HoldOwner> owner) {
  HoldRecord hold;
  hold.namespace_id = event.name.namespace_id;
  hold.key.assign(event.key().begin(), event.key().end());
  hold.token = hold.last_token = event.token;
  hold.mode = mode_of(event.permits, event.permits_max);
  hold.step = event.step == HoldStep::kAfterSuspension ? HoldStep::kResumed : event.step;
  hold.has_grant = event.step == HoldStep::kGranted || event.step == HoldStep::kReissued;
  hold.began = event.at;
  if (event.since_us != 0 && event.step != HoldStep::kReissued && event.at.latest != kNever) {
    // Negative after a step back of the clock, and after half of the range of since_us.
    const auto age_us = static_cast<std::int32_t>(wrapped_us(event.at.middle()) - event.since_us);
    const Nanoseconds age_ns = std::max(age_us, 0) * kMicrosecond;
    hold.began = {event.at.earliest - age_ns, event.at.latest - age_ns};
  }
  if (is_end(event.step)) hold.ended = event.at;
  hold.waited_us = event.waited_us;
  hold.arrived_ns = instant_of(hold.began);
  hold.owner = std::move(owner);
  if (event.priority != 0) {
    hold.owner = std::make_shared<HoldOwner>(*hold.owner);
    hold.owner->description += "\npriority=" + std::to_string(event.priority);
  }
  if (is_failed_wait(event.step)) {
    hold.has_grant = true;
    hold.token = hold.last_token = id_of_wait(hold);
  }
  return hold;
}

wire::Mode mode_of(std::uint16_t permits, std::uint16_t permits_max) {
  if (permits_max != kRwPermits && permits_max != kPoolPermits) return wire::Mode::kSemaphore;
  return permits == kRwPermits ? wire::Mode::kExclusive : wire::Mode::kShared;
}

Nanoseconds instant_of(const Interval& time) {
  return time.latest == kNever ? time.earliest : time.middle();
}

const char* to_string(HoldStep step) {
  constexpr std::array kNames{"held",    "held",    "held",    "unknown",  "moved",    "released",
                              "died",    "expired", "forced",  "upgraded", "released", "released",
                              "expired", "expired", "expired", "released", "released"};
  if (is_failed_wait(step)) return "not_granted";
  if (step == HoldStep::kGivenUp) return "expired";
  if (step == HoldStep::kYielded || step == HoldStep::kCheckFailed) return "released";
  const auto index = static_cast<std::size_t>(step);
  return index < kNames.size() ? kNames[index] : "unknown";
}

std::string_view reason_of(HoldStep step) {
  switch (step) {
    case HoldStep::kSteppedDown:
      return "stepped_down";
    case HoldStep::kOverlong:
      return "longest_hold";
    case HoldStep::kWithdrawn:
      return "key_revoked";
    case HoldStep::kNotServed:
      return "node_stopped_serving";
    case HoldStep::kNotResumed:
      return "not_resumed";
    case HoldStep::kFailed:
      return "failed";
    case HoldStep::kTakenBack:
      return "taken_back";
    case HoldStep::kGivenUp:
      return "given_up";
    case HoldStep::kYielded:
      return "asked_to_yield";
    case HoldStep::kCheckFailed:
      return "check_failed";
    case HoldStep::kWaitTimedOut:
      return "timed_out";
    case HoldStep::kWaitCancelled:
      return "cancelled";
    case HoldStep::kWaitAbandoned:
      return "session_ended";
    case HoldStep::kWaitRefused:
      return "refused";
    default:
      return "";
  }
}

std::string encode(const std::vector<HoldExcerpt>& excerpts) {
  ExcerptWriter writer;
  writer.bytes.put(kExcerptsMagic);
  visit_excerpts(writer, excerpts);
  bool has_suspensions = false;
  visit_suspensions(excerpts, [&](std::uint32_t count) { has_suspensions |= count != 0; });
  if (has_suspensions)
    visit_suspensions(excerpts, [&](std::uint32_t count) { writer.field(count); });
  return writer.bytes.take();
}

std::vector<HoldExcerpt> decode_excerpts(std::string_view bytes) {
  ExcerptReader reader{cluster::Reader(bytes)};
  std::vector<HoldExcerpt> excerpts;
  if (reader.bytes.get<std::uint32_t>() == kExcerptsMagic) visit_excerpts(reader, excerpts);
  if (reader.bytes.left() != 0)
    visit_suspensions(excerpts, [&](std::uint32_t& count) { reader.field(count); });
  if (!reader.bytes.complete()) excerpts.clear();
  for (HoldExcerpt& excerpt : excerpts) std::ranges::for_each(excerpt.holds, restore_reason);
  return excerpts;
}

}  // namespace driftlock
