// Client: lists of locks, which every owner gives page by page.
#include <algorithm>

#include "src/client/blocking/answer_pages.hpp"
#include "src/client/blocking/client.hpp"
#include "src/client/refusal.hpp"
#include "src/wire/long_name.hpp"

namespace driftlock {

static_assert(offsetof(wire::HeldReply, next_page) == offsetof(wire::ListReply, next_page));

namespace {

constexpr int kNewMapsMax = 32;

// If owners answer by different maps, a slot may have moved to one that was asked before.
void refuse_under_another_map(wire::Reply& page, std::uint32_t map_version) {
  if (page.status == wire::Status::kOk && map_version != 0 && page.map_version != map_version)
    page.status = wire::Status::kMoving;
}

}  // namespace

Status Client::ask_owners(client::Operation operation,
                          const std::function<void(const Completion&)>& read) {
  const Nanoseconds deadline = saturating_add(clock_->local_ns(), options_.patience_ns);
  const auto ask_all = [&](client::Operation asked) -> Result<std::vector<Completion>> {
    // The first answer has the version of the slot map. Each owner in that map is then asked.
    const Result<Completion> first = call(asked);
    if (!first.ok()) return first.error();
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] {
      return core_.map_version() >= first->reply.map_version || clock_->local_ns() >= deadline ||
             stopping_;
    });
    const std::vector<Endpoint> owners = core_.owners();
    const std::uint32_t map_version = core_.map_version();
    lock.unlock();
    std::vector<Completion> pages;
    for (const Endpoint& owner : owners) {
      asked.at = owner;
      asked.page_from = 0;
      do {
        Result<Completion> answer = call(asked);
        if (!answer.ok()) return answer.error();
        wire::Reply& reply = pages.emplace_back(std::move(answer).value()).reply;
        refuse_under_another_map(reply, map_version);
        if (reply.status != wire::Status::kOk) return pages;
        asked.page_from = wire::as<wire::HeldReply>(reply).next_page;
      } while (asked.page_from != 0);
    }
    return pages;
  };
  // If an owner is silent, its slots may get another. Then all are asked again.
  for (Nanoseconds patience_ns = kSecond;; patience_ns *= 2) {
    const Nanoseconds left_ns = deadline - clock_->local_ns();
    if (left_ns / 2 < patience_ns) patience_ns = left_ns;  // the last try is no short one
    operation.patience_ns = std::max(patience_ns, kMillisecond);
    Result<std::vector<Completion>> pages = ask_all(operation);
    const auto is_moving = [&pages] {
      return pages.ok() && !pages->empty() && pages->back().reply.status == wire::Status::kMoving;
    };
    for (int left = kNewMapsMax; left > 0 && is_moving() && local_ns() < deadline; --left)
      pages = ask_all(operation);
    const bool may_pass = !pages.ok() || (is_moving() && local_ns() < deadline);
    if (may_pass && patience_ns < left_ns && patience_ns <= kNever / 2) continue;
    if (!pages.ok()) return pages.error();
    for (const Completion& page : pages.value()) {
      if (page.reply.status == wire::Status::kOk) continue;
      const bool is_older = page.reply.status == wire::Status::kBadRequest;
      return Error{options_.node_name + " does not list locks: " +
                       (is_older ? "its version cannot" : client::explain_refusal(page.reply)),
                   client::code_of(page.reply)};
    }
    std::ranges::for_each(pages.value(), read);
    return done();
  }
}

Result<std::vector<OwnLock>> Client::held() {
  client::Operation operation;
  operation.op = wire::Op::kHeld;
  std::vector<OwnLock> locks;
  const Status asked =
      ask_owners(operation, [&](const Completion& page) { read_held(page.page, locks); });
  if (!asked.ok()) return asked.error();
  return locks;
}

Result<std::vector<LockInUse>> Client::list(std::string_view prefix) {
  client::Operation operation;
  operation.op = wire::Op::kList;
  operation.name.namespace_id = options_.namespace_id;
  if (!prefix.empty())
    operation.name = {options_.namespace_id, prefix.substr(0, wire::kKeyBytesMax)};
  std::vector<LockInUse> locks;
  const Status asked =
      ask_owners(operation, [&](const Completion& page) { read_listed(page, locks); });
  if (!asked.ok()) return asked.error();
  std::erase_if(locks,
                [prefix](const LockInUse& lock) { return !may_begin_with(lock.name, prefix); });
  std::ranges::sort(locks, {}, &LockInUse::name);
  // A lock that moved meanwhile may have come from two owners.
  const auto is_same = [](const LockInUse& a, const LockInUse& b) { return a.name == b.name; };
  locks.erase(std::unique(locks.begin(), locks.end(), is_same), locks.end());
  return locks;
}

}  // namespace driftlock
