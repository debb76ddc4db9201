#include "src/node/admin/client_answers.hpp"

#include <algorithm>
#include <map>
#include <tuple>
#include <unordered_map>
#include <vector>

#include "src/lock/ops/claimants.hpp"
#include "src/node/admin/whole_cluster.hpp"
#include "src/node/findings/finding_words.hpp"
#include "src/node/findings/findings.hpp"

namespace driftlock {
namespace {

constexpr std::size_t kShownMax = 100'000;

struct ClientLine {
  std::uint32_t delay_max_us = 0;
  std::uint64_t client_id = 0;
  std::uint32_t sessions = 0;
  std::uint64_t operations = 0;  // of the sessions open now
  std::int64_t holding = 0;
  Nanoseconds heard_tai_ns = kLongAgo;  // the last of any session
  Nanoseconds clock_off_ns = 0;
  ClientScore worst;  // of its sessions, where one is among the node's worst
  std::vector<const ClientFinding*> findings;

  [[nodiscard]] auto rank() const {
    return std::tuple(worst.suspect, !findings.empty(), worst.score, operations);
  }
};

using ClientLines = std::unordered_map<std::uint64_t, ClientLine>;

// How many locks each client holds, counted at the locks themselves. Like all tasks it allocates
// nothing while it runs.
class HoldCount final : public EngineTask {
 public:
  explicit HoldCount(std::size_t clients_max) { counts_.reserve(clients_max); }

  [[nodiscard]] bool run(Engine& engine, const ClockReading&) override {
    constexpr std::uint32_t kRecordsPerTurn = 256;
    const LockTable& locks = engine.locks();
    cursor_ = engine.visit_locks(cursor_, kRecordsPerTurn, [&](std::uint32_t lock) {
      for (std::uint32_t i = locks.first_holder(lock); i != kNil; i = locks.next_holder(i)) {
        if (kind_of(locks.claim(i)) != wire::ClaimantKind::kHolds) continue;
        count(engine.ledger().owner_of(locks.claim(i)).client_id);
      }
    });
    if (cursor_ < locks.locks_max()) return false;
    cursor_ = 0;
    return true;
  }

  [[nodiscard]] std::int64_t of(std::uint64_t client_id) const {
    const auto found = find(client_id);
    return found != counts_.end() && found->first == client_id ? found->second : 0;
  }

 private:
  using Counts = std::vector<std::pair<std::uint64_t, std::int64_t>>;  // by client id

  [[nodiscard]] Counts::const_iterator find(std::uint64_t client_id) const {
    return std::lower_bound(counts_.begin(), counts_.end(), client_id,
                            [](const auto& entry, std::uint64_t id) { return entry.first < id; });
  }
  void count(std::uint64_t client_id) {
    const auto place = counts_.begin() + (find(client_id) - counts_.cbegin());
    if (place != counts_.end() && place->first == client_id) {
      ++place->second;
    } else if (counts_.size() < counts_.capacity()) {
      counts_.insert(place, {client_id, 1});
    }
  }

  Counts counts_;
  std::uint32_t cursor_ = 0;
};

// Finds the clients of which a session matches.
class ClientSearch final : public EngineTask {
 public:
  ClientSearch(const ClaimSearch& search, const ClientLines& clients) : search_(search) {
    for (const auto& [id, line] : clients) matches_[id] = search.matches_all();
  }

  [[nodiscard]] bool run(Engine& engine, const ClockReading& /*now*/) override {
    constexpr std::uint32_t kSessionsPerTurn = 64;
    const std::uint32_t used = search_.matches_all() ? 0 : engine.sessions().used();
    for (const std::uint32_t end = std::min(used, cursor_ + kSessionsPerTurn); cursor_ < end;
         ++cursor_) {
      const Session& session = engine.sessions().at(cursor_);
      const auto client = matches_.find(session.client_id);
      if (session.state != SessionState::kActive || client == matches_.end() || client->second)
        continue;
      client->second =
          search_.matches("", session.client_id,
                          engine.descriptions().of_session(cursor_, session.id), session.peer);
    }
    if (cursor_ < used) return false;
    cursor_ = 0;
    return true;
  }
  [[nodiscard]] bool matches(std::uint64_t client_id) const { return matches_.at(client_id); }

 private:
  const ClaimSearch& search_;
  std::unordered_map<std::uint64_t, bool> matches_;
  std::uint32_t cursor_ = 0;
};

void keep_matches(const Lcores& lcores, const ClaimSearch& search, ClientLines& clients) {
  ClientSearch task(search, clients);
  for (const auto& lcore : lcores) lcore->shard->ask_in_slices(task);
  std::erase_if(clients, [&task](const auto& client) { return !task.matches(client.first); });
}

void add_sessions(const ProfileTable& profiles, ClientLines& clients) {
  ProfileTally tally;
  for (std::size_t i = 0; i < profiles.reached(); ++i) {
    if (!profiles.tally(i, tally)) continue;
    ClientLine& line = clients[tally.client_id];
    line.client_id = tally.client_id;
    ++line.sessions;
    line.operations += tally.operations;
    line.delay_max_us = std::max(line.delay_max_us, tally.delay_max_us);
    line.heard_tai_ns = std::max(line.heard_tai_ns, tally.last_tai_ns);
  }
}

admin::ShownFinding finding_answer(const ClientFinding& finding) {
  admin::ShownFinding answer{.text = finding.sentence(),
                             .session_id = finding.session_id,
                             .name = finding.name,
                             .program = finding.program,
                             .cause = finding.cause,
                             .suspect = finding.kind == ClientFinding::Kind::kSuspect,
                             .what = finding.what,
                             .for_ms = finding.for_ns / kMillisecond,
                             .locks = finding.locks,
                             .holds = finding.holds,
                             .waiters = finding.waiters,
                             .done = finding.done};
  if (finding.warning && finding.warning->forecast) {
    const Forecast& forecast = *finding.warning->forecast;
    answer.forecast = {.resource = std::string(resource_name(*finding.warning)),
                       .used = finding.warning->amount.used,
                       .limit = finding.warning->amount.limit,
                       .probability = forecast.probability,
                       .earliest_s = forecast.earliest_s,
                       .latest_s = forecast.latest_s,
                       .confidence = Forecast::kConfidence};
  }
  return answer;
}

admin::ListedClient line_answer(const HoldsView& view, const ClientLine& line,
                                const ClockReading& now) {
  admin::ListedClient answer{.client_id = line.client_id,
                             .name = view.names.of(line.client_id),
                             .sessions = line.sessions,
                             .operations = line.operations,
                             .holding = line.holding,
                             .score = line.worst.score,
                             .suspect = line.worst.suspect,
                             .clock_off_ns = line.clock_off_ns};
  answer.shortest_term_ns =
      std::max(shortest_term_for(line.delay_max_us * kMicrosecond), 10 * kMillisecond);
  for (const ClientFinding* finding : line.findings)
    answer.findings.push_back(finding_answer(*finding));
  for (std::size_t i = 0; i < kDetectorNames.size() && line.worst.session_id != 0; ++i)
    answer.detectors[kDetectorNames[i]] = line.worst.opinions[i];
  const Delays& delays = line.worst.delays;
  for (const auto& [name, delay_ns] : {std::pair("host_ns", delays.host_ns),
                                       {"path_ns", delays.path_ns},
                                       {"node_ns", delays.node_ns}}) {
    if (delay_ns > 0.0F) answer.delays[name] = std::llround(delay_ns);
  }
  if (delays.slow_place() != nullptr)
    answer.slow = {delays.slow_place(), std::llround(delays.longest_ns())};
  if (line.worst.suspect || line.worst.trend.evidence > 0.0F)
    answer.cause = to_string(line.worst.cause);
  if (now.state != ClockState::kLost)
    answer.silent_ms =
        std::max<Nanoseconds>(now.tai.middle() - line.heard_tai_ns, 0) / kMillisecond;
  return answer;
}

// The first `limit` of this node's clients.
Result<admin::Clients> own_clients(const HoldsView& view, const admin::Search& question) {
  const PredictorReport report = view.predictor.report();
  if (view.lcores.front()->profiles == nullptr || report.mode == PredictionMode::kOff) {
    return Error{"clients are not profiled: predict.mode is \"off\""};
  }
  ClientLines clients;
  for (const auto& lcore : view.lcores) add_sessions(*lcore->profiles, clients);
  keep_matches(view.lcores, search_of(view, question), clients);
  HoldCount held(view.lcores.front()->keyring.places());
  for (const auto& lcore : view.lcores) lcore->shard->ask_in_slices(held);
  for (auto& [id, line] : clients) line.holding = held.of(id);
  const std::vector<ClientFinding> findings = view.predictor.findings(report);
  for (const ClientFinding& finding : findings) {
    const auto found = clients.find(finding.client_id);
    if (found == clients.end()) continue;
    ClientLine& line = found->second;
    line.findings.push_back(&finding);
    if (std::abs(finding.clock_off_ns) > std::abs(line.clock_off_ns)) {
      line.clock_off_ns = finding.clock_off_ns;
    }
  }
  for (const ClientScore& score : report.worst) {
    const auto found = clients.find(score.client_id);
    if (found != clients.end() &&
        (found->second.worst.session_id == 0 || is_worse(score, found->second.worst))) {
      found->second.worst = score;
    }
  }
  std::vector<ClientLine> lines;
  lines.reserve(clients.size());
  for (const auto& [id, line] : clients) lines.push_back(line);
  std::ranges::sort(lines, std::greater(),
                    [](const ClientLine& line) { return std::pair(line.rank(), line.client_id); });
  const ClockReading now = view.clock.now();
  admin::Clients answer;
  for (const ClientLine& line :
       std::span(lines).first(std::min<std::size_t>(lines.size(), question.limit)))
    answer.clients.push_back(line_answer(view, line, now));
  answer.truncated = answer.clients.size() < lines.size();
  return answer;
}

auto rank_of(const admin::ListedClient& client) {
  return std::tuple(client.suspect, !client.findings.empty(), client.score, client.operations,
                    client.client_id);
}

// Counts add up. The judgement is that of the node which thinks worst of the client.
void add_client(admin::ListedClient part, admin::ListedClient& sum) {
  if (rank_of(sum) < rank_of(part)) std::swap(part, sum);
  sum.sessions += part.sessions;
  sum.operations += part.operations;
  sum.holding += part.holding;
  sum.findings.append_range(part.findings);
  if (part.silent_ms) sum.silent_ms = std::min(*part.silent_ms, sum.silent_ms.value_or(kNever));
}

}  // namespace

Result<admin::Clients> clients_answer(const HoldsView& view,
                                      const admin::ClientsQuestion& question) {
  const std::size_t skip = std::min(question.skip, kShownMax);
  const std::size_t limit = std::clamp<std::int64_t>(question.limit, 1, kShownMax);
  admin::ClientsQuestion asked = question;
  asked.skip = 0;
  asked.limit = static_cast<std::int64_t>(skip + limit);
  auto answers = gather(view, asked, own_clients(view, asked));
  if (std::ranges::none_of(answers, &NodeAnswer<admin::Clients>::ok))
    return std::ranges::find(answers, view.node_id(), &NodeAnswer<admin::Clients>::node)->answer;
  admin::Clients joined;
  std::map<std::uint64_t, admin::ListedClient> by_id;
  for (auto& each : answers) {
    if (!each.ok()) {
      joined.note_incomplete(each.failure());
      continue;
    }
    joined.truncated = joined.truncated || each.answer->truncated;
    for (const admin::ListedClient& client : each.answer->clients) {
      const auto [sum, is_new] = by_id.try_emplace(client.client_id, client);
      if (!is_new) add_client(client, sum->second);
    }
  }
  std::multimap<decltype(rank_of({})), const admin::ListedClient*, std::greater<>> ranked;
  for (const auto& [id, client] : by_id) ranked.emplace(rank_of(client), &client);
  joined.truncated = joined.truncated || ranked.size() > skip + limit;
  std::size_t place = 0;
  for (const auto& [rank, client] : ranked) {
    if (place++ >= skip && joined.clients.size() < limit) joined.clients.push_back(*client);
  }
  return joined;
}

}  // namespace driftlock
