#include "src/node/log/audit_log.hpp"
#include "tests/unit/lock/engine_fixture.hpp"

namespace driftlock::test {
namespace node_audit_test {

constexpr std::uint16_t kFenced = 9;

class AuditTest : public EngineFixture {
 protected:
  AuditTest() {
    EngineOptions options = small_options();
    options.namespaces = {{.id = kFenced, .fence = true}};
    options.audit = &log_.ring();
    restart(options);
  }
  // `event key by`, of what the lcore has noted.
  std::vector<std::string> events() {
    lines_.clear();
    log_.turn(now_ns_ += kSecond);
    return lines_;
  }
  Reply acquire_fenced(Client& client, const std::string& key, std::uint8_t flags = 0) {
    Request request = acquire_request(client, key, 0);
    request.namespace_id = kFenced;
    request.flags = flags;
    return send(client, request);
  }

  static std::string value(const std::vector<LogField>& fields, std::string_view key) {
    for (const LogField& field : fields) {
      if (field.key == key) return field.value;
    }
    return "-";
  }

  std::vector<std::string> lines_;
  Nanoseconds now_ns_ = 1000 * kSecond;
  AuditLog log_{[this](const std::vector<LogField>& fields) {
    const bool left_out = value(fields, "event") == "left_out";
    lines_.push_back(left_out ? value(fields, "count") + " of " + value(fields, "of")
                              : value(fields, "event") + " " + value(fields, "key") + " " +
                                    value(fields, "locks") + " " + value(fields, "by"));
  }};
};

using Lines = std::vector<std::string>;

TEST_F(AuditTest, TellsWhatAHolderDidNotGiveBackItself) {
  Client holder = open(5 * kSecond);
  Client other = open(60 * kSecond);
  const Reply released = acquire(holder, "released");
  release(holder, "released", released.token);
  EXPECT_EQ(events(), Lines{});

  ASSERT_EQ(acquire_fenced(holder, "a").status, Status::kOk);
  ASSERT_EQ(acquire_fenced(other, "a", wire::kTakeOver).status, Status::kOk);
  EXPECT_EQ(events(), Lines{"taken_over a 1 client 1"});

  ASSERT_EQ(acquire_fenced(holder, "b").status, Status::kOk);
  const OrderOutcome failed = node_->obey({.session_id = node_->sessions().at(holder.session).id,
                                           .session = holder.session,
                                           .kind = OrderKind::kFail,
                                           .strangeness = 5.0F},
                                          reading());
  ASSERT_EQ(failed.result, OrderResult::kDone);
  ASSERT_EQ(acquire_fenced(other, "b").status, Status::kOk);
  EXPECT_EQ(events(), Lines{"revoked b 1 node"});

  ASSERT_EQ(acquire(holder, "c").status, Status::kOk);
  ASSERT_EQ(acquire(holder, "d").status, Status::kOk);
  pass(10 * kSecond);
  EXPECT_EQ(events(), Lines{"lease_expired d 2 node"});
}

TEST_F(AuditTest, AFloodOfEventsIsCountedNotWritten) {
  for (int i = 0; i < 1000; ++i) log_.note("order", {{"key", "k"}}, now_ns_);
  log_.note("other", {{"key", "k"}}, now_ns_);
  EXPECT_EQ(lines_.size(), 51U);
  EXPECT_EQ(lines_.back(), "other k - -") << "one kind takes nothing from another";
  EXPECT_EQ(events(), Lines{}) << "more may come";
  now_ns_ += 10 * kSecond;
  EXPECT_EQ(events(), Lines{"950 of order"});
  EXPECT_EQ(events(), Lines{});
}

TEST_F(AuditTest, WhatTheRingHadNoRoomForIsCounted) {
  const std::size_t room = log_.ring().events.capacity();
  AuditEvent event;
  for (std::size_t i = 0; i < room; ++i) ASSERT_TRUE(log_.ring().events.push(event));
  Client holder = open(5 * kSecond);
  ASSERT_EQ(acquire(holder, "a").status, Status::kOk);
  pass(10 * kSecond);
  EXPECT_EQ(events().size(), 50U);
  now_ns_ += 10 * kSecond;
  const Lines expected{"1 of any", std::to_string(room - 50) + " of lease_expired"};
  EXPECT_EQ(events(), expected);
}

}  // namespace node_audit_test
}  // namespace driftlock::test
