#include "tests/sim/simulator/piped_core.hpp"

#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdio>
#include <optional>
#include <sstream>

namespace driftlock::sim {
namespace {

class CoreProcess {
 public:
  explicit CoreProcess(std::string command) {
    std::array<int, 2> ends{};
    DRIFTLOCK_ASSERT(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) == 0);
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, ends[1], STDIN_FILENO);
    posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
    std::string shell = "/bin/sh";
    std::string flag = "-c";
    const std::array<char*, 4> words{shell.data(), flag.data(), command.data(), nullptr};
    DRIFTLOCK_ASSERT(posix_spawn(&id_, words[0], &actions, nullptr, words.data(), environ) == 0);
    posix_spawn_file_actions_destroy(&actions);
    ::close(ends[1]);
    stream_ = fdopen(ends[0], "r");
  }
  CoreProcess(const CoreProcess&) = delete;
  CoreProcess& operator=(const CoreProcess&) = delete;
  ~CoreProcess() {
    std::fclose(stream_);
    waitpid(id_, nullptr, 0);
  }

  void write(const std::string& line) {
    send(fileno(stream_), line.data(), line.size(), MSG_NOSIGNAL);
  }
  // Null if the process has ended.
  const char* read() { return std::fgets(line_.data(), kLineBytes, stream_); }

 private:
  static constexpr int kLineBytes = 4 * wire::kDatagramBytesMax;
  pid_t id_ = 0;
  std::FILE* stream_ = nullptr;
  std::array<char, kLineBytes> line_{};
};

std::string hex_of(std::span<const std::uint8_t> bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (const std::uint8_t byte : bytes) text += {kDigits[byte / 16], kDigits[byte % 16]};
  return text;
}

std::vector<std::uint8_t> bytes_of(std::string_view hex) {
  std::vector<std::uint8_t> bytes(hex.size() / 2);
  for (std::size_t i = 0; i < bytes.size(); ++i)
    std::from_chars(&hex[2 * i], &hex[2 * i] + 2, bytes[i], 16);
  return bytes;
}

bool stores(wire::Op op) {
  return op >= wire::Op::kKeepFor && op <= wire::Op::kGetValue;
}

}  // namespace

void PipedCore::open(Time now) {
  std::array<std::uint8_t, sizeof(SecretKey)> key{};
  wire::store(key.data(), options_.client_key);
  std::ostringstream line;
  line << "open " << hex_of(key) << ' ' << options_.client_id << ' ' << ++seed_ << ' '
       << int{options_.slots_at_open()} << ' ' << options_.term_ns << ' ' << options_.lock_delay_ms
       << ' ' << options_.take_advances << ' ' << std::lround(options_.drift_bound * 1e6) << ' '
       << options_.resume_within_ns;
  for (const Endpoint& server : servers_)
    line << ' ' << wire::endpoint_word(server.ipv4, server.udp_port);
  has_told_closed_ = false;
  ask(now, line.str());
}

client::OperationId PipedCore::submit(const client::Operation& operation, Time now,
                                      client::Sending /*sending*/) {
  const Asked asked = asked_[++last_id_] = {operation.op, handles_[operation.token]};
  std::ostringstream line;
  if (stores(asked.op)) {
    line << "store " << last_id_ << ' ' << static_cast<int>(asked.op) << ' '
         << operation.patience_ns << ' ' << operation.token << ' '
         << static_cast<std::int64_t>(operation.argument());
  } else {
    line << "submit " << last_id_ << ' ' << static_cast<int>(asked.op) << ' ' << operation.wait_ns
         << ' ' << operation.patience_ns << ' ' << asked.handle << ' '
         << int{wire::standing_of(operation.priority, operation.stands_by)} << ' '
         << operation.asks_to_yield;
  }
  std::vector<client::GroupMember> members = operation.group;
  if (members.empty()) members.push_back({operation.name, operation.mode});
  for (const auto& [name, mode] : members) {
    line << ' ' << hex_of({name.bytes.data(), name.length}) << ',' << name.namespace_id << ','
         << static_cast<int>(mode) << ',' << operation.permits << ',' << operation.permits_max;
  }
  line << ' '
       << hex_of({reinterpret_cast<const std::uint8_t*>(operation.text.data()),
                  operation.text.size()});
  ask(now, line.str());
  return last_id_;
}

// Only its effect shows that a datagram was taken: an outcome that no timer explains.
bool PipedCore::receive(const Endpoint& /*from*/, std::span<const std::uint8_t> datagram,
                        Time now) {
  const bool was_due = now.local_ns >= wake_ns_;
  const std::size_t before = completions_.size();
  ask(now, "receive " + hex_of(datagram));
  return !was_due && completions_.size() != before;
}

std::size_t PipedCore::next_datagram(Time now, std::span<std::uint8_t> out, Endpoint& to) {
  if (now.local_ns >= wake_ns_) ask(now, "step");
  if (datagrams_.empty()) return 0;
  const auto [word, hex] = std::move(datagrams_.front());
  datagrams_.pop_front();
  to = {static_cast<std::uint32_t>(word >> 16), static_cast<std::uint16_t>(word), {}};
  std::ranges::copy(bytes_of(hex), out.begin());
  return hex.size() / 2;
}

bool PipedCore::next_completion(client::Completion& completion) {
  if (completions_.empty()) return false;
  completion = std::move(completions_.front());
  completions_.pop_front();
  return true;
}

bool PipedCore::next_event(client::Event& event) {
  event = {.kind = client::EventKind::kClosed};
  return is_closed_ && !std::exchange(has_told_closed_, true);
}

void PipedCore::ask(Time now, const std::string& request) {
  thread_local std::optional<CoreProcess> process;
  wake_ns_ = kNever;
  if (events_.broken()) return;
  if (!process) process.emplace(command_);
  process->write(std::to_string(process_) + ' ' + std::to_string(now.local_ns) + ' ' +
                 std::to_string(now.tai_ns) + ' ' + request + '\n');
  while (const char* line = process->read()) {
    std::istringstream words(line);
    std::string verb;
    words >> verb;
    if (verb == "done") take_completion(words);
    if (verb == "told") take_answer(words);
    if (std::string key; verb == "item" && words >> key) completions_.back().lock->set_name(key);
    if (verb == "hold") take_hold(words);
    if (verb == "send") {
      auto& [word, hex] = datagrams_.emplace_back();
      words >> word >> hex;
    }
    if (verb == "wake" && words >> wake_ns_ >> is_open_ >> is_closed_ >> is_idle_) return;
  }
  process.reset();
  events_.violate("core", "the process of --core has ended");
}

void PipedCore::take_completion(std::istream& words) {
  client::Completion& done = completions_.emplace_back();
  int status = 0;
  words >> done.id >> status >> done.unheard >> done.tries;
  const Asked asked = asked_.extract(done.id).mapped();
  done.op = done.reply.op = asked.op;
  done.reply.status = static_cast<wire::Status>(std::max(status, 0));
  if (status < 0) done.verdict = client::Verdict::kUnreachable;
  const bool acquires = asked.op == wire::Op::kAcquire || asked.op == wire::Op::kAcquireGroup;
  // No node has said this, so the history gets no answer.
  if (done.reply.status == wire::Status::kSessionEnded ||
      (done.unheard && !acquires && status >= 0))
    done.verdict = client::Verdict::kSessionLost;
  done.unheard = false;
  if (acquires && done.tries > 1) done.asked_anew = done.tries - 1;
  for (std::uint64_t token = 0; status == 0 && asked.op != wire::Op::kRelease && words >> token;) {
    done.reply.token = token;
    handles_[token] = acquires ? token : asked.handle;
    if (!acquires) return;
    leases_[token] = new_lease();
    done.lock = locks_[token] = std::make_shared<client::LockView>(leases_[token]);
    done.group.push_back({token, done.lock});
  }
}

void PipedCore::take_answer(std::istream& words) {
  std::string record;
  std::string text;
  words >> record >> text;
  completions_.back().reply = wire::load<wire::Reply>(bytes_of(record).data());
  completions_.back().page = bytes_of(text);
}

void PipedCore::take_hold(std::istream& words) {
  std::uint64_t handle = 0;
  Nanoseconds until_ns = 0;
  words >> handle >> until_ns;
  std::shared_ptr<client::LeaseView>& lease = leases_.at(handle);
  if (until_ns == 0) locks_.at(handle)->lose();
  if (options_.may_resume() && lease->lost() && until_ns > lease->safe_until_ns())
    locks_.at(handle)->attach(lease = new_lease());
  lease->extend(until_ns, until_ns);
}

// The other core decides when a suspended hold is lost.
std::shared_ptr<client::LeaseView> PipedCore::new_lease() const {
  return std::make_shared<client::LeaseView>(options_.may_resume() ? kNever : 0);
}

}  // namespace driftlock::sim
