#include "src/node/findings/refused_clients.hpp"

#include <algorithm>

namespace driftlock {
namespace {

constexpr std::size_t kRefusedMax = 16;
constexpr std::chrono::minutes kRefusalListedFor{5};
constexpr std::chrono::minutes kRefusalLoggedEvery{1};

const char* cause_of_refusal(const RefusedOpen& open) {
  return open.is_id_known ? "wrong key" : "unknown or revoked key";
}

}  // namespace

void RefusedClients::collect(const Lcores& lcores, const ClientNames& names, AuditLog& audit) {
  const Steady::time_point now = Steady::now();
  const std::lock_guard held(mutex_);
  std::erase_if(recent_,
                [now](const Refused& each) { return now - each.seen > kRefusalListedFor; });
  for (const auto& lcore : lcores) {
    RefusedOpen open;
    for (std::size_t i = 0; i < lcore->refused.capacity() && lcore->refused.pop(open); ++i) {
      Refused refused{open, now, now};
      const auto known = std::ranges::find_if(recent_, [&open](const Refused& each) {
        return each.open.client_id == open.client_id && each.open.from.same_host(open.from);
      });
      if (known != recent_.end() && now - known->logged < kRefusalLoggedEvery) {
        refused.logged = known->logged;
      } else {
        audit.note("client_refused", {{"client", std::to_string(open.client_id)},
                                      {"name", names.of(open.client_id)},
                                      {"address", address_text(open.from)},
                                      {"cause", cause_of_refusal(open)}});
      }
      if (known != recent_.end()) recent_.erase(known);
      recent_.insert(recent_.begin(), refused);
      if (recent_.size() > kRefusedMax) recent_.pop_back();
    }
  }
}

std::vector<std::string> RefusedClients::describe(const ClientNames& names) const {
  std::vector<std::string> sentences;
  const std::lock_guard held(mutex_);
  for (const auto& [open, seen, logged] : recent_) {
    const auto ago = std::chrono::duration_cast<std::chrono::seconds>(Steady::now() - seen);
    sentences.push_back(names.of(open.client_id) + " (id " + std::to_string(open.client_id) +
                        ") at " + address_text(open.from) + ": " + cause_of_refusal(open) + ", " +
                        std::to_string(ago.count()) + " s ago");
  }
  return sentences;
}

}  // namespace driftlock
