#include <optional>
#include <random>
#include <unordered_map>

#include "engine_fixture.hpp"

namespace driftlock::test {
namespace engine_sizes_test {

// One semaphore, beside a model that no restart affects.
class EngineSizes : public EngineFixture {
 protected:
  struct Permit {
    std::uint64_t token = 0;
    std::uint64_t ticket = 0;
    std::uint16_t size = 0;  // as stated
  };

  Status expected(std::uint16_t size, bool resizes) {
    if (held_.empty()) is_resized_ = false;
    if (held_.empty() || resizes) size_ = size;
    is_resized_ = is_resized_ || resizes;
    if (size != size_ && !is_resized_) return Status::kModeConflict;
    return held_.size() < std::min(size, size_) ? Status::kOk : Status::kBusy;
  }

  Status take(std::uint16_t size, bool resizes) {
    Request request = acquire_request(client_, name_, 0, Mode::kSemaphore);
    auto& fields = wire::as<wire::AcquireRequest>(request);
    fields.permits = 1;
    fields.permits_max = size;
    if (resizes) fields.flags |= wire::kResizes;
    const Reply reply = send(client_, request);
    const auto& grant = wire::as<wire::GrantReply>(reply);
    if (reply.status == Status::kOk) held_.push_back({grant.token, grant.ticket, size});
    return reply.status;
  }

  void release_last() {
    EXPECT_EQ(release(client_, "pool", held_.back().token).status, Status::kOk);
    held_.pop_back();
  }

  void reclaim_permit(const Permit& permit) {
    Request request = numbered(client_, Op::kReclaim, "pool", 0);
    request.mode = Mode::kSemaphore;
    auto& fields = wire::as<wire::ReclaimRequest>(request);
    fields.token = permit.token;
    fields.ticket = permit.ticket;
    fields.permits = 1;
    fields.permits_max = permit.size;
    EXPECT_EQ(send(client_, request).status, Status::kOk);
  }

  void store_after(Nanoseconds ns) {
    pass(ns);
    renew(client_);
    for (KeptChange change; node_->kept().take_change(change, reading()); ++writes_)
      stored_ = change.is_deleted ? std::nullopt : std::optional(change.hold);
  }

  // The first `early` holders reclaim before the record is loaded.
  void next_incarnation(std::size_t early) {
    store_after(kSecond);
    ++options_.epoch;
    options_.ready_after_tai_ns = now_ns_ + kSecond;
    restart(options_);
    await_kept();
    client_ = open();
    std::ranges::for_each(std::span(held_).first(early), [&](auto& each) { reclaim_permit(each); });
    EXPECT_TRUE(!stored_ || node_->kept().load(*stored_, reading()));
    know_kept();
    store_after(500 * kMillisecond);
    std::ranges::for_each(std::span(held_).subspan(early),
                          [&](auto& each) { reclaim_permit(each); });
    store_after(kSecond);
  }

  EngineOptions options_ = small_options();
  Client client_ = open();
  std::string name_ = "pool";
  std::vector<Permit> held_;
  std::uint16_t size_ = 0;
  bool is_resized_ = false;
  std::optional<StoredHold> stored_;
  int writes_ = 0;
};

TEST_F(EngineSizes, ARestartChangesNoAnswer) {
  std::mt19937 random(1);
  for (int step = 0; step < 5000 && !HasFailure(); ++step) {
    std::ranges::shuffle(held_, random);
    const auto size = static_cast<std::uint16_t>(1 + 3 * (random() % 3));
    const bool resizes = random() % 4 == 0;
    if (const auto choice = random() % 10; choice == 0) {
      next_incarnation(random() % (held_.size() + 1));
    } else if (choice < 4 && !held_.empty()) {
      release_last();
    } else {
      const Status wanted = expected(size, resizes);
      EXPECT_EQ(take(size, resizes), wanted) << "step " << step;
    }
  }
}

TEST_F(EngineSizes, TwoNamesWithOnePrintHaveARecordEach) {
  std::unordered_map<LockPrint, std::string> names;
  std::string twin;
  for (int i = 0; twin.empty(); ++i) {
    name_ = std::to_string(i);
    const LockKey key{0, {reinterpret_cast<const std::uint8_t*>(name_.data()), name_.size()}};
    twin = std::exchange(names[print_of(key)], name_);
  }
  std::vector<StoredHold> records;
  for (const std::string& name : {std::string(name_), twin}) {
    name_ = name;
    ASSERT_EQ(take(4, true), Status::kOk);
    store_after(kSecond);
    ASSERT_TRUE(stored_ && stored_->is_size() && stored_->key.view() == name);
    records.push_back(*stored_);
  }
  EXPECT_NE(records[0].token, records[1].token);
}

TEST_F(EngineSizes, TheRecordGoesOnceTheSemaphoreIsIdle) {
  ASSERT_EQ(take(4, true), Status::kOk);
  store_after(kSecond);
  EXPECT_TRUE(stored_.has_value());
  release_last();
  store_after(kSecond);
  EXPECT_FALSE(stored_.has_value());
}

TEST_F(EngineSizes, ALoopDoesNotWriteForEachPermit) {
  for (int i = 0; i < 1000; ++i) {
    ASSERT_EQ(take(4, true), Status::kOk);
    release_last();
    store_after(kMillisecond);
  }
  EXPECT_LE(writes_, 11);
}

}  // namespace engine_sizes_test
}  // namespace driftlock::test
