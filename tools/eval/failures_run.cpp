#include "tools/eval/failures_run.hpp"

#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <map>

#include "src/base/random.hpp"
#include "tools/eval/failures_client.hpp"

namespace driftlock::eval {
namespace {

std::int64_t clock_ns(clockid_t id) {
  timespec now{};
  clock_gettime(id, &now);
  return Nanoseconds{now.tv_sec} * kSecond + now.tv_nsec;
}

double seconds(std::int64_t duration_ns) {
  return static_cast<double>(duration_ns) / 1e9;
}

void sleep_until(std::int64_t boot_ns) {
  const timespec until{boot_ns / kSecond, boot_ns % kSecond};
  while (clock_nanosleep(CLOCK_BOOTTIME, TIMER_ABSTIME, &until, nullptr) == EINTR) {
  }
}

class Run {
 public:
  Run(const FailureOptions& options, const Contender& contender)
      : options_(options), random_(options.seed), contender_(contender) {
    void* memory =
        mmap(nullptr, sizeof(Board), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    DRIFTLOCK_ASSERT(memory != MAP_FAILED);
    board_ = static_cast<Board*>(memory);
    pids_.assign(options.clients, -1);
    resume_ns_.assign(options.clients, 0);
  }
  Run(const Run&) = delete;
  Run& operator=(const Run&) = delete;
  ~Run() {
    board_->stop = 1;
    for (const pid_t pid : pids_) {
      if (pid > 0) kill(pid, SIGKILL);
    }
    for (const pid_t pid : pids_) {
      if (pid > 0) waitpid(pid, nullptr, 0);
    }
    munmap(board_, sizeof(Board));
  }

  Outcome measure(const NodeProcess& node) {
    for (std::uint32_t i = 0; i < options_.clients; ++i) begin_client(i, node.address());
    begin_ns_ = clock_ns(CLOCK_BOOTTIME);
    const auto warm_ns = begin_ns_ + static_cast<std::int64_t>(options_.warm_up_s * 1e9);
    const auto end_ns = warm_ns + static_cast<std::int64_t>(options_.failing_s * 1e9);
    // After the last failure everybody has the time of a fixed lease and a half.
    const auto rest_ns = static_cast<std::int64_t>(1.5e9 * contender_.term_s);
    constexpr std::int64_t kTick = 10 * kMillisecond;
    for (std::int64_t now = begin_ns_; now < end_ns + rest_ns; now += kTick) {
      sleep_until(now);
      slow_down(now);
      const double part =
          static_cast<double>(now - warm_ns) / static_cast<double>(end_ns - warm_ns);
      if (part > 0.0 && failures_.size() < static_cast<std::size_t>(part * options_.failures) &&
          failures_.size() < options_.failures) {
        fail_somebody();
      }
    }
    return judge();
  }

 private:
  void begin_client(std::uint32_t index, const std::string& address) {
    ClientWork work;
    work.server = address;
    work.session.client_id = 1;
    work.session.client_key = NodeProcess::client_key();
    work.index = index;
    work.lock = index / options_.per_lock;
    work.namespace_id = kFailuresNamespace;
    work.seed = options_.seed * 100'000 + index;
    const pid_t pid = fork();
    DRIFTLOCK_ASSERT(pid >= 0);
    if (pid == 0) {
      prctl(PR_SET_PDEATHSIG, SIGKILL);  // nobody outlives the run
      _exit(work_as_client(work, *board_));
    }
    pids_[index] = pid;
  }

  [[nodiscard]] bool is_slow(std::uint32_t client) const {
    return client < static_cast<std::uint32_t>(options_.slow_share * options_.clients);
  }
  [[nodiscard]] bool has_failed(std::uint32_t client) const {
    return std::any_of(failures_.begin(), failures_.end(),
                       [client](const Failure& failure) { return failure.client == client; });
  }

  // Healthy clients that are stopped now and then: a swapping machine, a debugger, a long
  // collection.
  void slow_down(std::int64_t now) {
    for (std::uint32_t i = 0; is_slow(i); ++i) {
      if (resume_ns_[i] != 0 && now >= resume_ns_[i]) {
        if (!has_failed(i)) kill(pids_[i], SIGCONT);
        resume_ns_[i] = 0;
      } else if (resume_ns_[i] == 0 && !has_failed(i) &&
                 random_.uniform() < 0.01 / options_.slow_every_s) {
        kill(pids_[i], SIGSTOP);
        const double length_s = options_.slow_stop_s * (0.5 + 0.5 * random_.uniform());
        resume_ns_[i] = now + static_cast<std::int64_t>(length_s * 1e9);
      }
    }
  }

  // Somebody who holds a lock that has not seen a failure yet.
  void fail_somebody() {
    for (int tries = 0; tries < 1000; ++tries) {
      const auto client = static_cast<std::uint32_t>(random_.below(options_.clients));
      const std::uint32_t lock = client / options_.per_lock;
      const bool used = std::any_of(failures_.begin(), failures_.end(),
                                    [lock](const Failure& one) { return one.lock == lock; });
      if (used || board_->clients[client].holds.load() == 0 || resume_ns_[client] != 0) continue;
      Failure failure;
      failure.client = client;
      failure.lock = lock;
      // Few are busy: each takes a processor for the rest of the run.
      const std::size_t turn = failures_.size();
      failure.kind = turn % 20 == 19 ? FailureKind::kBusy
                     : turn % 2 == 0 ? FailureKind::kHung
                                     : FailureKind::kCrashed;
      if (failure.kind == FailureKind::kBusy) {
        board_->clients[client].busy = 1;
      } else {
        kill(pids_[client], failure.kind == FailureKind::kHung ? SIGSTOP : SIGKILL);
      }
      failure.slow = is_slow(client);
      failure.at_ns = clock_ns(CLOCK_BOOTTIME);
      failure.lease_end_tai_ns = board_->clients[client].lease_end_ns.load();
      failure.after_s = seconds(failure.at_ns - begin_ns_);
      failure.lease_left_s =
          seconds(failure.lease_end_tai_ns - clock_ns(CLOCK_REALTIME) - tai_offset_ns());
      // It may have given the lock back in the moment before.
      if (board_->clients[client].holds.load() == 0) failure.lock = ~0U;
      failures_.push_back(failure);
      return;
    }
  }

  Outcome judge() {
    Outcome outcome;
    outcome.contender = contender_;
    const std::size_t count = std::min<std::size_t>(board_->notes_used.load(), Board::kNotesMax);
    std::vector<Note> notes(board_->notes.begin(),
                            board_->notes.begin() + static_cast<std::ptrdiff_t>(count));
    std::stable_sort(notes.begin(), notes.end(),
                     [](const Note& a, const Note& b) { return a.at_ns < b.at_ns; });
    std::map<std::uint32_t, std::uint64_t> newest;
    for (const Note& note : notes) {
      if (note.what == Happening::kLost && !was_failing(note)) {
        outcome.wrong.push_back(
            {note.client, is_slow(note.client), seconds(note.at_ns - begin_ns_)});
      }
      if (note.what != Happening::kGranted) continue;
      ++outcome.grants;
      // Processes take turns to write: a stopped one may write of its grant late.
      if (note.token < newest[note.lock] && !is_slow(note.client)) ++outcome.disordered;
      newest[note.lock] = std::max(newest[note.lock], note.token);
    }
    for (Failure& failure : failures_) judge_failure(failure, notes, outcome);
    outcome.failures = failures_;
    std::uint64_t sent = 0;
    for (std::uint32_t i = 0; i < options_.clients; ++i) sent += board_->clients[i].sent.load();
    outcome.datagrams_per_second = static_cast<double>(sent) /
                                   seconds(clock_ns(CLOCK_BOOTTIME) - begin_ns_) / options_.clients;
    return outcome;
  }

  [[nodiscard]] bool was_failing(const Note& note) const {
    return std::any_of(failures_.begin(), failures_.end(), [&](const Failure& failure) {
      return failure.client == note.client && failure.at_ns <= note.at_ns;
    });
  }

  void judge_failure(Failure& failure, const std::vector<Note>& notes, Outcome& outcome) {
    if (failure.lock == ~0U) return;
    const auto next = std::find_if(notes.begin(), notes.end(), [&](const Note& note) {
      return note.what == Happening::kGranted && note.lock == failure.lock &&
             note.at_ns > failure.at_ns && note.client != failure.client;
    });
    if (next == notes.end()) {
      ++outcome.unserved;
      return;
    }
    failure.served_s = seconds(next->at_ns - failure.at_ns);
    outcome.seconds.push_back(failure.served_s);
    const std::int64_t tai_now = clock_ns(CLOCK_REALTIME) + tai_offset_ns();
    const std::int64_t granted_tai = next->at_ns - clock_ns(CLOCK_BOOTTIME) + tai_now;
    constexpr std::int64_t kSlack = 2 * kMillisecond;  // of these readings
    const bool waited = contender_.policy == "wait";
    if (waited && granted_tai + kSlack < failure.lease_end_tai_ns) ++outcome.early;
  }

  static std::int64_t tai_offset_ns() {
    const std::int64_t offset = clock_ns(CLOCK_TAI) - clock_ns(CLOCK_REALTIME);
    return offset > kSecond ? offset : 37 * kSecond;
  }

  const FailureOptions& options_;
  Random random_;
  const Contender contender_;
  Board* board_ = nullptr;
  std::vector<pid_t> pids_;
  std::vector<std::int64_t> resume_ns_;
  std::vector<Failure> failures_;
  std::int64_t begin_ns_ = 0;
};

}  // namespace

Outcome measure_failures(const FailureOptions& options, const Contender& contender,
                         const NodeProcess& node) {
  return Run(options, contender).measure(node);
}

}  // namespace driftlock::eval
