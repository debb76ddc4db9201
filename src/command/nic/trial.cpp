#include "src/command/nic/trial.hpp"

#include <algorithm>
#include <cmath>

#include "hw/client/key_file.hpp"
#include "hw/client/udp_transport.hpp"
#include "hw/os/tick_counter.hpp"
#include "src/base/formatted.hpp"
#include "src/command/nic/pairs.hpp"

namespace driftlock::cli {
namespace {

using TrialClients = std::vector<std::unique_ptr<Client>>;

constexpr int kPingsOfEachClient = 20;
// A link that the node has just started may negotiate for many seconds.
constexpr int kStartPatiences = 4;

Latencies summarize(std::vector<Nanoseconds> times_ns) {
  if (times_ns.empty()) return {};
  std::ranges::sort(times_ns);
  return {times_ns[times_ns.size() / 2], times_ns[times_ns.size() * 99 / 100], times_ns.back()};
}

Result<TrialClients> connect_all(const TrialOrder& order) {
  const Result<SecretKey> key = parse_key(order.key);
  if (!key.ok()) return key.error();
  ClientOptions options;
  options.session.client_id = order.client_id;
  options.session.client_key = key.value();
  options.patience_ns = order.patience_ns;
  options.connect_ns = kStartPatiences * order.patience_ns;
  TrialClients clients;
  while (clients.size() < kTrialClients) {
    Result<std::unique_ptr<Client>> client = connect_udp(order.server, options);
    if (!client.ok()) {
      return Error{formatted("client {} of {} gets no session: {}", clients.size() + 1,
                             kTrialClients, client.error().message)};
    }
    clients.push_back(std::move(client).value());
  }
  return clients;
}

Result<PingFigures> ping_from_all(const TrialClients& clients) {
  PingFigures figures;
  std::vector<Nanoseconds> round_trips_ns;
  std::vector<Nanoseconds> residences_ns;
  for (const auto& client : clients) {
    for (int i = 0; i < kPingsOfEachClient; ++i) {
      const Result<PingAnswer> ping = client->ping();
      if (!ping.ok()) return Error{"a ping fails: " + ping.error().message};
      round_trips_ns.push_back(ping->round_trip_ns);
      residences_ns.push_back(ping->residence_ns);
      ++figures.count;
      if (ping->stamp_source != StampSource::kHardware) continue;
      ++figures.nic_stamps;
      if (ping->residence_ns > ping->round_trip_ns) ++figures.early_stamps;
    }
  }
  figures.round_trip = summarize(std::move(round_trips_ns));
  figures.in_node = summarize(std::move(residences_ns));
  return figures;
}

// Returns the ticks that the acquire has taken.
Result<std::uint64_t> lock_and_unlock(Client& client, const std::string& name) {
  const std::uint64_t begin = read_ticks();
  Result<LockAnswer> answer = client.lock(name);
  const std::uint64_t ticks = read_ticks() - begin;
  if (!answer.ok()) return Error{"an acquire fails: " + answer.error().message};
  std::optional<Lock>& lock = answer->lock;
  if (!lock) return Error{std::string("an acquire is refused: ") + wire::to_string(answer->status)};
  const Result<wire::Status> released = client.unlock(*lock);
  if (!released.ok()) return Error{"a release fails: " + released.error().message};
  if (released.value() == wire::Status::kOk) return ticks;
  return Error{std::string("a release is refused: ") + wire::to_string(released.value())};
}

// Many names, so that every lcore has some of them.
bench::Pairs lock_by_turns(Client& client, std::size_t number, Nanoseconds duration_ns,
                           Status& outcome) {
  constexpr std::uint64_t kNames = 1024;
  bench::Pairs pairs;
  const Nanoseconds begin_ns = client.local_ns();
  do {
    const Result<std::uint64_t> ticks =
        lock_and_unlock(client, formatted("trial/{}/{}", number, pairs.count++ % kNames));
    if (!ticks.ok()) outcome = ticks.error();
    if (ticks.ok()) pairs.acquire_ticks.push_back(ticks.value());
  } while (outcome.ok() && client.local_ns() - begin_ns < duration_ns);
  pairs.seconds = static_cast<double>(client.local_ns() - begin_ns) * 1e-9;
  return pairs;
}

Result<LoadFigures> apply_load(const TrialClients& clients, std::size_t count,
                               Nanoseconds duration_ns) {
  std::vector<Status> outcomes(count, done());
  const bench::Pairs pairs = bench::in_threads({.connections = count}, [&](std::size_t number) {
    return lock_by_turns(*clients[number], number, duration_ns, outcomes[number]);
  });
  for (const Status& outcome : outcomes) {
    if (!outcome.ok()) return outcome.error();
  }
  std::vector<Nanoseconds> acquires_ns(pairs.acquire_ticks.size());
  std::ranges::transform(pairs.acquire_ticks, acquires_ns.begin(), [](std::uint64_t ticks) {
    return std::llround(static_cast<double>(ticks) * nominal_ns_per_tick());
  });
  return LoadFigures{count, pairs.count, pairs.seconds, summarize(std::move(acquires_ns))};
}

}  // namespace

Result<TrialFigures> run_trial(const TrialOrder& order) {
  const Result<TrialClients> clients = connect_all(order);
  if (!clients.ok()) return clients.error();
  const Result<PingFigures> pings = ping_from_all(clients.value());
  if (!pings.ok()) return pings.error();
  TrialFigures figures{.pings = pings.value(), .loads = {}};
  for (const std::size_t count : {std::size_t{1}, kTrialClients}) {
    const Result<LoadFigures> load = apply_load(clients.value(), count, order.duration_ns);
    if (!load.ok()) return load.error();
    figures.loads.push_back(load.value());
  }
  for (const auto& client : clients.value()) {
    figures.sent += client->counters().sent;
    figures.repeated += client->counters().repeated;
  }
  return figures;
}

}  // namespace driftlock::cli
