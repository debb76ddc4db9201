// What a grant costs the engine if 10,000 clients wait: for one plain lock, and for a pool of 1,000
// items. A holder releases, the next waiter is told, and the former holder waits again.
#include <chrono>
#include <deque>
#include <print>

#include "src/lock/engine.hpp"

namespace driftlock::bench {
namespace {

constexpr std::uint32_t kWaiters = 10'000;
constexpr std::uint32_t kItems = 1'000;
constexpr std::uint32_t kGrants = 200'000;
constexpr std::string_view kName = "shards";

class WaitingCrowd {
 public:
  explicit WaitingCrowd(std::uint32_t items)
      : sequences_(kWaiters + kItems),
        engine_(options(), keyring_, std::pmr::new_delete_resource()) {
    std::vector<std::string> names(items);
    for (std::uint32_t i = 0; i < items; ++i) names[i] = std::to_string(i);
    if (items != 0) list_ = ItemList::encode(kName, names).value();
    context_.now = context_.received = {Interval::around(1'700'000'000 * kSecond, kMillisecond), 0,
                                        ClockState::kSync, 0, 0};
    engine_.advance(context_.now);
    for (std::uint32_t i = 0; i < kWaiters + std::max(items, 1U); ++i) acquire(open(i));
    while (holds_.size() < std::max(items, 1U)) {
      engine_.advance(context_.now);
      take_pushes();
    }
  }

  [[nodiscard]] double nanoseconds_a_grant() {
    const auto began = std::chrono::steady_clock::now();
    for (std::uint32_t i = 0; i < kGrants; ++i) {
      const Hold hold = holds_.front();
      holds_.pop_front();
      wire::Request release = request_of(hold.session, wire::Op::kRelease, hold.key.view());
      wire::as<wire::ReleaseRequest>(release).token = hold.token;
      DRIFTLOCK_ASSERT(send(hold.session, release).status == wire::Status::kOk);
      take_pushes();
      acquire(hold.session);
    }
    const std::chrono::duration<double, std::nano> took = std::chrono::steady_clock::now() - began;
    return took.count() / kGrants;
  }

 private:
  struct Hold {
    std::uint32_t session = 0;
    std::uint64_t token = 0;
    KeyText key;
  };

  static EngineOptions options() {
    EngineOptions options;
    options.sessions = {.sessions_max = 2 * kWaiters, .slots_per_session = 2};
    options.locks = {.locks_max = 4 * kItems, .claims_max = 2 * kWaiters, .long_keys_max = 4};
    options.item_lists_max = 256;  // as in a node
    options.epoch = 1;
    return options;
  }
  std::uint32_t open(std::uint32_t number) {
    wire::OpenRequest request;
    request.slots = 2;
    wire::store(request.client_nonce.data(), number + 1);
    request.cookie = engine_.open(1, *keyring_.find(1), request, context_).cookie;
    const wire::OpenReply reply = engine_.open(1, *keyring_.find(1), request, context_);
    DRIFTLOCK_ASSERT(reply.status == wire::Status::kOk);
    return engine_.sessions().find(reply.session_id);
  }
  wire::Request request_of(std::uint32_t session, wire::Op op, std::string_view key) {
    wire::Request request;
    request.op = op;
    request.slot = 0;
    request.sequence = ++sequences_.at(session);
    request.key_length = static_cast<std::uint8_t>(key.size());
    std::ranges::copy(key, request.key.begin());
    return request;
  }
  wire::Reply send(std::uint32_t session, const wire::Request& request) {
    wire::Reply reply;
    engine_.handle(session, request, engine_.prefetch(session, request), context_, reply);
    return reply;
  }
  void acquire(std::uint32_t session) {
    wire::Request request =
        request_of(session, list_.empty() ? wire::Op::kAcquire : wire::Op::kAcquireItem, kName);
    wire::as<wire::AcquireRequest>(request).wait_ns = kNever;
    if (list_.empty()) return take(session, send(session, request));
    wire::as<wire::ContinuedRequest>(request).more_count = 1;
    std::array<wire::More, 1> more{};
    std::ranges::copy(list_, more[0].body.begin() + 1);
    wire::Reply reply;
    engine_.handle_group(session, request, more, context_, reply);
    take(session, reply);
  }
  void take_pushes() {
    for (Push push; engine_.next_push(push);) take(push.session, push.reply);
  }
  // An item's key is made once, since that is a client's work.
  void take(std::uint32_t session, const wire::Reply& reply) {
    if (reply.status == wire::Status::kQueued) return;
    DRIFTLOCK_ASSERT(reply.status == wire::Status::kOk);
    const auto& granted = wire::as<wire::ItemReply>(reply);
    KeyText& key = keys_.at(list_.empty() ? 0 : granted.item);
    if (list_.empty()) key.assign(kName);
    if (key.view().empty())
      key = ItemKey{kName, ItemList(list_).at(granted.item).view(), granted.suffix}.text();
    holds_.push_back({session, reply.token, key});
  }

  Keyring keyring_{{{1, "bench", SecretKey{{1, 2, 3, 4}}}}, 1};
  std::string list_;
  RequestContext context_;
  std::vector<std::uint32_t> sequences_;
  std::vector<KeyText> keys_{kItems};
  std::deque<Hold> holds_;
  Engine engine_;
};

}  // namespace
}  // namespace driftlock::bench

int main() {
  using namespace driftlock::bench;
  const auto plain = std::make_unique<WaitingCrowd>(0);
  const auto pool = std::make_unique<WaitingCrowd>(kItems);
  double plain_ns = 1e9;
  double pool_ns = 1e9;
  for (int round = 0; round < 9; ++round) {
    plain_ns = std::min(plain_ns, plain->nanoseconds_a_grant());
    pool_ns = std::min(pool_ns, pool->nanoseconds_a_grant());
  }
  std::println("plain lock {:.0f} ns, pool {:.0f} ns, ratio {:.2f}", plain_ns, pool_ns,
               pool_ns / plain_ns);
}
