#include "src/command/run/left_lease.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <thread>

#include "hw/client/key_file.hpp"
#include "hw/client/udp_transport.hpp"
#include "src/base/printable.hpp"

namespace driftlock::cli {
namespace {

bool await_whole_term(Client& client, const Lock& lock, Nanoseconds timeout_ns) {
  constexpr Nanoseconds kPauseMaxNs = 50 * kMillisecond;
  const Nanoseconds began_ns = client.local_ns();
  for (Nanoseconds pause_ns = kMillisecond; lock.still_held();
       pause_ns = std::min(2 * pause_ns, kPauseMaxNs)) {
    if (client.renew_for_whole_term(lock, began_ns)) return true;
    if (client.local_ns() - began_ns >= timeout_ns) break;
    std::this_thread::sleep_for(std::chrono::nanoseconds(pause_ns));
  }
  return false;
}

// After a planned restart or a move, the lock is kept for any session of this client's key.
bool release_in_new_session(const DetachedLock& lock, HoldSettings settings, Signals& signals) {
  settings.server = lock.server;
  const Connection connection = connect(settings, signals);
  if (!connection.client) return false;
  client::Operation release;
  release.op = wire::Op::kRelease;
  release.name_lock(lock.namespace_id, lock.key);
  release.token = lock.token;
  release.patience_ns = settings.timeout_ns;
  const Result<client::Completion> answer = connection.client->call(release);
  return answer.ok() && answer->reply.status == wire::Status::kOk && !answer->unheard;
}

}  // namespace

int leave_lease(Client& client, Lock& lock, const HoldSettings& settings, const Report& report) {
  if (!await_whole_term(client, lock, settings.timeout_ns)) {
    const std::string left = format_duration(lock.remaining_ns());
    static_cast<void>(client.unlock(lock));
    return report.fail(kExitRefused, "short_lease",
                       printable(settings.key) + " is released again: the node promised only " +
                           left + " of its term within --timeout; `driftlock status` shows " +
                           "whether the node can write to its disk and to etcd");
  }
  const std::string until = format_until(lock.remaining_ns());
  DetachedLock detached;
  detached.server = settings.server;
  detached.namespace_id = settings.namespace_id;
  detached.key = settings.key;
  detached.token = lock.token();
  lock.leave_held();
  detached.session = client.detach();
  const Result<std::string> path = save_detached(detached);
  if (!path.ok()) {
    return report.fail(
        kExitUsage, "state_file",
        path.error().message + "; " + printable(settings.key) + " stays held until " + until);
  }
  if (detached.session.term_ns < settings.term_ns) {
    report.note("the node gives " + format_duration(detached.session.term_ns) +
                " at most (lease.term_max_ms)");
  }
  const nlohmann::json object{{"locked", settings.key},
                              {"namespace", settings.namespace_id},
                              {"token", detached.token},
                              {"lease_end_ns", detached.session.lease_end_ns},
                              {"term_ns", detached.session.term_ns},
                              {"detached", true},
                              {"state_file", path.value()}};
  report.result(object, "locked " + printable(settings.key) + "  token " +
                            std::to_string(detached.token) + "  until " + until +
                            "\ndetached: " + unlock_line(settings.namespace_id, settings.key) +
                            " releases it; nothing renews it");
  return kExitOk;
}

int release_lease(DetachedLock detached, const HoldSettings& settings, const Report& report) {
  Result<std::unique_ptr<UdpTransport>> transport = UdpTransport::open(detached.server);
  if (!transport.ok()) return report.fail(kExitUsage, "server", transport.error().message);
  ClientOptions options;
  options.namespace_id = settings.namespace_id;
  options.patience_ns = settings.timeout_ns;
  options.seed = random_seed();
  options.node_name = detached.server;
  Result<std::unique_ptr<Client>> client =
      Client::resume(std::move(options), detached.session, std::move(transport).value(),
                     std::make_unique<SystemClock>());
  if (!client.ok()) return report.fail(kExitUnreachable, "no_session", client.error().message);
  Result<wire::Status> answer = (*client)->unlock(settings.key, detached.token);
  const Nanoseconds left_ns = detached.session.lease_end_ns - SystemClock().read().tai_ns;
  const bool was_refused =
      answer.ok() ? answer.value() != wire::Status::kOk
                  : (*client)->counters().received + (*client)->counters().sessions_lost > 0;
  if (was_refused && left_ns > 0) {
    Signals signals;
    if (release_in_new_session(detached, settings, signals)) answer = wire::Status::kOk;
  }
  const bool session_gone = !answer.ok() && (*client)->counters().sessions_lost > 0;
  if (!answer.ok() && !session_gone) {
    detached.session = (*client)->detach();
    static_cast<void>(save_detached(detached));
    return report.fail(kExitUnreachable, "no_answer", answer.error().message);
  }
  forget_detached(detached);
  if (session_gone && left_ns > 0) {
    return report.fail(kExitRefused, "no_session",
                       printable(settings.key) +
                           " cannot be released: the node no longer knows its holder, as after a "
                           "crash; its lease ends " +
                           format_until(left_ns));
  }
  if (session_gone || answer.value() != wire::Status::kOk) {
    return report.fail(kExitRefused, session_gone ? "no_session" : wire::to_string(answer.value()),
                       printable(settings.key) + " was not held any more: its lease had ended");
  }
  report.result(
      {{"unlocked", settings.key}, {"token", detached.token}},
      "unlocked " + printable(settings.key) + "  token " + std::to_string(detached.token));
  return kExitOk;
}

}  // namespace driftlock::cli
