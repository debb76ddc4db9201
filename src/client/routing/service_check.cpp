#include "src/client/routing/service_check.hpp"

#include <algorithm>

#include "src/client/session/request_records.hpp"

namespace driftlock::client {
namespace {

constexpr std::size_t kRoundsKept = 8;
constexpr Nanoseconds kFirstPauseNs = 100 * kMillisecond;
// Silent servers are asked again at least this often.
constexpr Nanoseconds kBesideNobodyNs = 500 * kMillisecond;
constexpr Nanoseconds kBesideSingleNs = 2 * kSecond;
constexpr Nanoseconds kBesideClusterNs = 30 * kSecond;
// How long the first lock waits for silent servers. In a cluster a dead node is normal, and so is a
// name with an address of a family that its node does not serve.
constexpr Nanoseconds kAwaitsSuspectNs = 300 * kMillisecond;
constexpr Nanoseconds kAwaitsOtherNs = 5 * kMillisecond;

}  // namespace

void ServiceCheck::begin(std::vector<Endpoint> servers, Nanoseconds now_ns) {
  servers_ = std::move(servers);
  if (conflict_ && !(std::ranges::contains(servers_, conflict_->first) &&
                     std::ranges::contains(servers_, conflict_->second)))
    conflict_.reset();
  if (servers_.size() < 2) {
    next_round_ns_ = kNever;
    admits_at_ns_ = kLongAgo;
    return;
  }
  next_round_ns_ = std::min(next_round_ns_, now_ns + (rounds_.empty() ? 0 : kFirstPauseNs));
  pause_ns_ = kFirstPauseNs;
  pause_max_ns_ = kBesideNobodyNs;
}

void ServiceCheck::note_session(Nanoseconds now_ns) {
  if (admits_at_ns_ != kNever) return;
  admits_at_ns_ = now_ns + kAwaitsSuspectNs;
  next_round_ns_ = now_ns;
}

std::size_t ServiceCheck::next_datagram(const LocalTime& now, std::span<std::uint8_t> out,
                                        Endpoint& to) {
  if (unasked_.empty()) {
    if (now.local_ns < next_round_ns_) return 0;
    if (options_.refresh_key && !rounds_.empty()) options_.refresh_key(options_);
    if (rounds_.size() == kRoundsKept) rounds_.pop_back();
    rounds_.push_front({.nonce = nonces_.next(), .answers = {}});
    unasked_ = servers_;
    next_round_ns_ = now.local_ns + std::min(pause_ns_, pause_max_ns_);
    pause_ns_ = std::min(2 * pause_ns_, kBesideClusterNs);
  }
  to = unasked_.back();
  unasked_.pop_back();
  wire::OpenRequest request;
  request.flags = wire::kEncrypted;  // or a node that requires it would refuse
  request.term_ns = options_.term_ns;
  const std::size_t bytes = wire::datagram_bytes(1);
  write_header(out, options_.client_id, rounds_.front().nonce, 1, 0, now);
  wire::store(wire::record(out.data(), 0), request);
  sign_datagram(options_.client_key, out.first(bytes));
  return bytes;
}

bool ServiceCheck::receive(const Endpoint& from, std::span<const std::uint8_t> datagram,
                           Nanoseconds now_ns) {
  if (datagram.size() != wire::datagram_bytes(1)) return false;
  const auto header = wire::load<wire::Header>(datagram.data());
  const auto round = std::ranges::find(rounds_, header.nonce, &Round::nonce);
  if (round == rounds_.end()) return false;
  if (header.kind == wire::Kind::kReply && verify_datagram(options_.client_key, datagram) &&
      !std::ranges::contains(round->answers, from, &Answer::server)) {
    round->answers.emplace_back(from,
                                wire::load<wire::CookieReply>(wire::record(datagram.data(), 0)));
    judge(*round, now_ns);
  }
  return true;
}

// Takes the round's last answer.
void ServiceCheck::judge(const Round& round, Nanoseconds now_ns) {
  const Answer& last = round.answers.back();
  for (const Answer& other : round.answers) {
    if (last.reply.service == 0 || other.reply.service == 0) continue;
    const std::pair both(other.server, last.server);
    if (other.reply.service != last.reply.service) {
      if (!conflict_) conflict_ = both;
    } else if (conflict_ == both || conflict_ == std::pair(both.second, both.first)) {
      conflict_.reset();
    }
  }
  const auto is_suspect = [&](const Endpoint& server) {
    return last.reply.is_single != 0 && server.is_ipv6() == last.server.is_ipv6() &&
           !std::ranges::contains(round.answers, server, &Answer::server);
  };
  const bool has_suspect = std::ranges::any_of(servers_, is_suspect);
  const bool is_whole = round.answers.size() >= servers_.size();
  // A node that does not serve yet may name its service later.
  const bool is_known = std::ranges::all_of(round.answers, [](const Answer& each) {
    return each.reply.service != 0 || each.reply.status == wire::Status::kCookie;
  });
  const Nanoseconds wait_ns = has_suspect ? kAwaitsSuspectNs : kAwaitsOtherNs;
  // A refusal without a service says nothing about the servers that will grant.
  if (is_whole || last.reply.service != 0 || last.reply.status == wire::Status::kCookie)
    admits_at_ns_ = std::min(admits_at_ns_, is_whole ? now_ns : now_ns + wait_ns);
  pause_max_ns_ = conflict_ || has_suspect ? kBesideSingleNs : kBesideClusterNs;
  next_round_ns_ = is_whole && is_known && !conflict_
                       ? kNever
                       : std::min(next_round_ns_, now_ns + pause_max_ns_);
}

AdmissionState ServiceCheck::admission(Nanoseconds now_ns) {
  if (now_ns >= admits_at_ns_) admits_at_ns_ = kLongAgo;
  if (conflict_) return AdmissionState::kShut;
  return admits_at_ns_ == kLongAgo ? AdmissionState::kOpen : AdmissionState::kPaused;
}

Nanoseconds ServiceCheck::wake_at() const {
  if (!unasked_.empty()) return 0;
  return admits_at_ns_ == kLongAgo ? next_round_ns_ : std::min(next_round_ns_, admits_at_ns_);
}

}  // namespace driftlock::client
