// Every operation under every role; opens that are sent again; keys that are changed.
#include <set>

#include "tests/unit/lock/engine_fixture.hpp"

namespace driftlock::test {
namespace engine_roles_test {

constexpr SecretKey kKey{{1, 2, 3, 4}};  // the fixture's

// The least access that an operation takes, exclusive and shared. A new one must be added here.
const std::map<Op, std::pair<Access, Access>> kNeeds{
    {Op::kAcquire, {Access::kWrite, Access::kRead}},
    {Op::kAcquireGroup, {Access::kWrite, Access::kRead}},
    {Op::kReclaim, {Access::kWrite, Access::kRead}},
    {Op::kAcquireItem, {Access::kWrite, Access::kRead}},  // a shared one is a bad request
    {Op::kConvert, {Access::kWrite, Access::kNone}},
    {Op::kKeepFor, {Access::kWatch, Access::kWatch}},  // and a hold, or a handle and its right
    {Op::kEndKept, {Access::kWatch, Access::kWatch}},
    {Op::kSetValue, {Access::kWatch, Access::kWatch}},
    {Op::kGetValue, {Access::kWatch, Access::kWatch}},
    {Op::kList, {Access::kWatch, Access::kWatch}},
    {Op::kQuery, {Access::kWatch, Access::kWatch}}};
const std::set<Op> kNeedNothing{Op::kNone,       Op::kOpen,    Op::kRenew,    Op::kRelease,
                                Op::kTime,       Op::kClose,   Op::kCancel,   Op::kMore,
                                Op::kAskRenewal, Op::kAdvance, Op::kRecall,   Op::kProbeReport,
                                Op::kSlotMap,    Op::kHeld,    Op::kDescribe, Op::kReclaimComplete,
                                Op::kPlace,      Op::kWitness, Op::kStepDown};

class EngineRoles : public EngineFixture {
 protected:
  void change_key(const ClientKey& key) {
    const Keyring before = std::exchange(keyring_, keyring_.succeeded_by({key}).value());
    node_->follow_keyring(before, 0, node_->sessions().capacity(), reading());
  }
  void allow(Access access) { change_key({1, "demo", kKey, AccessRules({{0, 0, access}})}); }

  // With a good ticket of the incarnation before, so that only the right can be lacking.
  Status try_as(Access access, Op op, Mode mode) {
    EngineOptions options = small_options();
    restart(options);
    allow(Access::kWrite);
    Client client = open();
    const Reply held = acquire(client, "a", 0, mode);
    ++options.epoch;
    options.ready_after_tai_ns = now_ns_ + kSecond;
    restart(options);
    allow(access);
    client = open();
    if (op == Op::kReclaim) {
      wire::More entry;
      wire::store(entry.body.data(),
                  wire::ReclaimEntry{
                      .token = held.token, .ticket = held.ticket, .mode = mode, .key_length = 1});
      entry.body[sizeof(wire::ReclaimEntry)] = 'a';
      Reply listed;
      node_->handle_group(client.session, numbered(client, op, "", 0), {&entry, 1}, context(),
                          listed);
      EXPECT_EQ(reclaim(client, "a", held.token, held.ticket, 0, mode).status, listed.status);
      return listed.status;
    }
    if (op == Op::kAcquireGroup)
      return send_group(client, group_request(client, 1, 0, 0), {"a"}, mode).reply.status;
    Request request = numbered(client, op, "a", 0);
    request.mode = op == Op::kProbeReport ? Mode{} : mode;
    if (op == Op::kList || op == Op::kAcquireItem) {
      std::array<wire::More, wire::kOpsSentMax - 1> page;
      Reply listed;
      node_->handle_group(client.session, request, page, context(), listed);
      return listed.status;
    }
    return send(client, request).status;
  }
};

TEST_F(EngineRoles, EveryOperationTakesItsRight) {
  for (const wire::OperationRow& row : wire::kOperations) {
    ASSERT_NE(kNeeds.contains(row.op), kNeedNothing.contains(row.op)) << row.name;
    const auto needs = kNeeds.contains(row.op) ? kNeeds.at(row.op) : std::pair<Access, Access>();
    for (const Access access : {Access::kNone, Access::kWatch, Access::kRead, Access::kWrite}) {
      EXPECT_EQ(try_as(access, row.op, Mode::kExclusive) == Status::kDenied, access < needs.first)
          << row.name;
      EXPECT_EQ(try_as(access, row.op, Mode::kShared) == Status::kDenied, access < needs.second)
          << row.name;
    }
  }
}

TEST_F(EngineRoles, OnlyWhoLocksReportsANode) {
  Client client = open();
  Request report = numbered(client, Op::kSlotMap, "", wire::kNoSlot);
  wire::as<wire::SlotMapRequest>(report).unreachable = 7;
  for (const Access access : {Access::kWatch, Access::kRead}) {
    EXPECT_EQ(node_->unreachable().reports.read(), 0U);
    allow(access);
    send(client, report);
  }
  EXPECT_EQ(node_->unreachable().reports.read(), 1U);
}

TEST_F(EngineRoles, RecordedOpensBeginNoSession) {
  std::vector<wire::OpenRequest> recorded(OpenGate::kRemembered + 10);
  for (std::size_t i = 0; i < recorded.size(); ++i) {
    wire::store(recorded[i].client_nonce.data(), i);
    recorded[i].cookie = open_raw(recorded[i]).cookie;
    Client client{node_->sessions().find(open_raw(recorded[i]).session_id), {}};
    ASSERT_NE(client.session, kNil);
    send(client, numbered(client, Op::kClose, "", 0));
    node_->advance(reading());
  }
  for (const wire::OpenRequest& again : recorded)
    ASSERT_EQ(open_raw(again).status, Status::kCookie);
  EXPECT_EQ(node_->sessions().active(), 0U);
}

TEST_F(EngineRoles, ASessionLastsAsLongAsItsFormerKey) {
  Client client = open();
  ClientKey next{.id = 1, .name = "demo", .key = {{5, 6, 7, 8}}, .former_keys = {kKey}};
  change_key(next);
  EXPECT_EQ(renew(client).status, Status::kOk);
  EXPECT_EQ(node_->gauges().sessions_of_former_keys.read(), 1U);
  next.former_keys.clear();
  change_key(next);
  EXPECT_EQ(renew(client).status, Status::kNoSession);
}

}  // namespace engine_roles_test
}  // namespace driftlock::test
