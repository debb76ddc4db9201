// Client: lists of locks, which every owner gives page by page.
#include <algorithm>

#include "src/client/blocking/answer_pages.hpp"
#include "src/client/blocking/client.hpp"
#include "src/client/refusal.hpp"

namespace driftlock {

static_assert(offsetof(wire::HeldReply, next_page) == offsetof(wire::ListReply, next_page));

Status Client::ask_owners(client::Operation operation,
                          const std::function<void(const Completion&)>& read) {
  operation.patience_ns = options_.patience_ns;
  // Whoever answers tells whether there is a map of owners. Then each of them is asked.
  const Result<Completion> first = call(operation);
  if (!first.ok()) return first.error();
  std::vector<Endpoint> owners;
  {
    std::unique_lock lock(mutex_);
    const Nanoseconds deadline = clock_->local_ns() + options_.patience_ns;
    changed_.wait(lock, [&] {
      return core_.map_version() >= first->reply.map_version || clock_->local_ns() >= deadline ||
             stopping_;
    });
    owners = core_.owners();
  }
  for (const Endpoint& owner : owners) {
    operation.at = owner;
    operation.page_from = 0;
    do {
      const Result<Completion> answer = call(operation);
      if (!answer.ok()) return answer.error();
      if (answer->reply.status != wire::Status::kOk) {
        const bool older = answer->reply.status == wire::Status::kBadRequest;
        return Error{options_.node_name + " does not list locks: " +
                     (older ? "its version cannot" : client::explain_refusal(answer->reply))};
      }
      read(answer.value());
      operation.page_from = wire::as<wire::HeldReply>(answer->reply).next_page;
    } while (operation.page_from != 0);
  }
  return done();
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
      ask_owners(operation, [&](const Completion& page) { read_listed(page.page, locks); });
  if (!asked.ok()) return asked.error();
  std::erase_if(locks, [prefix](const LockInUse& lock) { return !lock.name.starts_with(prefix); });
  std::ranges::sort(locks, {}, &LockInUse::name);
  // A lock that moved meanwhile may have come from two owners.
  locks.erase(std::ranges::unique(locks, {}, &LockInUse::name).begin(), locks.end());
  return locks;
}

}  // namespace driftlock
