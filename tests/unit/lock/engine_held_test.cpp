// "List the locks that I hold": pages of what one client has, in whatever session.
#include <set>

#include "tests/unit/lock/engine_fixture.hpp"

namespace driftlock::test {
namespace engine_held_test {

class HeldPages : public EngineFixture {
 protected:
  struct Page {
    Reply reply;
    std::vector<wire::HeldRecord> locks;
  };
  Page page(const Client& client, std::uint64_t from, std::size_t records) {
    Request request;
    request.op = Op::kHeld;
    wire::as<wire::HeldRequest>(request).page = from;
    std::vector<wire::More> more(records);
    Page found;
    node_->handle_group(client.session, request, more, context(), found.reply);
    for (std::size_t i = 0; i < found.reply.holders; ++i) {
      found.locks.push_back(wire::load<wire::HeldRecord>(more[i].body.data()));
    }
    return found;
  }
  static std::string key_of(const wire::HeldRecord& lock) {
    return {lock.key.begin(), lock.key.begin() + lock.key_length};
  }
};

TEST_F(HeldPages, TellAllThatTheClientHoldsInAnySession) {
  Client first = open();
  Client second = open();
  const Reply a = acquire(first, "a");
  const Reply b = acquire(second, "b", 0, Mode::kShared);
  acquire(second, "a", kSecond, Mode::kExclusive, 1);  // waits: not held
  const Page found = page(first, 0, 13);
  EXPECT_EQ(found.reply.status, Status::kOk);
  EXPECT_EQ(found.reply.token, 0U);
  ASSERT_EQ(found.locks.size(), 2U);
  const bool in_order = key_of(found.locks[0]) == "a";
  const wire::HeldRecord& of_a = found.locks[in_order ? 0 : 1];
  const wire::HeldRecord& of_b = found.locks[in_order ? 1 : 0];
  EXPECT_EQ(std::uint64_t{of_a.token}, a.token);
  EXPECT_EQ(std::uint64_t{of_a.session_id}, node_->sessions().at(first.session).id);
  EXPECT_EQ(std::uint16_t{of_a.permits}, kRwPermits);
  EXPECT_EQ(Nanoseconds{of_a.lease_end_ns}, a.lease_end_ns);
  EXPECT_EQ(key_of(of_b), "b");
  EXPECT_EQ(std::uint64_t{of_b.token}, b.token);
  EXPECT_EQ(std::uint16_t{of_b.permits}, 1U);
}

// Also where one lock has more holders than a page has room.
TEST_F(HeldPages, GoOnWhereTheOneBeforeEnded) {
  std::vector<Client> clients;
  clients.reserve(5);
  for (int i = 0; i < 5; ++i) clients.push_back(open());
  std::set<std::uint64_t> tokens;
  for (Client& client : clients) tokens.insert(acquire(client, "readers", 0, Mode::kShared).token);
  for (const char* key : {"x", "y", "z"}) tokens.insert(acquire(clients[0], key).token);
  std::set<std::uint64_t> told;
  std::uint64_t from = 0;
  int pages = 0;
  do {
    const Page found = page(clients[1], from, 3);
    for (const wire::HeldRecord& lock : found.locks) {
      EXPECT_TRUE(told.insert(std::uint64_t{lock.token}).second) << "told twice: " << key_of(lock);
    }
    from = found.reply.token;
    ++pages;
  } while (from != 0 && pages < 100);
  EXPECT_EQ(told, tokens);
  EXPECT_EQ(pages, 3);
}

TEST_F(HeldPages, NeedRoomForAnAnswer) {
  Client client = open();
  acquire(client, "a");
  Request request;
  request.op = Op::kHeld;
  EXPECT_EQ(send(client, request).status, Status::kBadRequest);
  const Page beyond = page(client, ~std::uint64_t{0}, 2);
  EXPECT_EQ(beyond.reply.status, Status::kOk);
  EXPECT_EQ(beyond.reply.token, 0U);
  EXPECT_TRUE(beyond.locks.empty());
}

}  // namespace engine_held_test
}  // namespace driftlock::test
