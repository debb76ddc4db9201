// Questions and orders about locks: who holds them, who waits, and who held them.
#pragma once

#include "src/answers/questions.hpp"
#include "src/base/time.hpp"

namespace driftlock::admin {

// Selects holds, waits and clients. An empty field matches all.
struct Search : Question {
  std::string client{};  // a key's name
  std::optional<std::uint64_t> client_id{};
  std::string host{};
  std::string search{};  // a part of the name of a lock, a key, a program or a host
  std::int64_t limit = 100;
  std::size_t skip = 0;

  void fields(auto& f) {
    Question::fields(f);
    f("client", client, kUnlessEmpty);
    f("client_id", client_id);
    f("host", host, kUnlessEmpty);
    f("search", search, kUnlessEmpty);
    f("limit", limit);
    f("skip", skip, kUnlessEmpty);
  }
};

struct LockSearch : Search {
  std::string key{};
  std::optional<std::uint16_t> namespace_id{};

  void fields(auto& f) {
    Search::fields(f);
    f("key", key, kUnlessEmpty | kBytes);
    f("namespace", namespace_id);
  }
};

// A client that holds or waits.
struct ListedClaimant {
  std::uint64_t client_id = 0;
  std::string name{};  // of its key
  std::uint64_t session_id = 0;
  std::string address{};
  std::string host{};
  std::string process{};
  std::string program{};
  std::string text{};
  std::string who{};  // the last four in one phrase
  std::uint8_t priority = 0;

  void fields(auto& f) {
    f("client_id", client_id);
    f("name", name);
    f("session_id", session_id, kId);
    f("address", address, kUnlessEmpty);
    f("host", host, kUnlessEmpty);
    f("process", process, kUnlessEmpty);
    f("program", program, kUnlessEmpty);
    f("text", text, kUnlessEmpty);
    f("who", who, kUnlessEmpty);
    f("priority", priority, kUnlessEmpty);
  }
};

enum class KeptFor : std::uint8_t { kNothing, kGroup, kEarlyGrant, kSuspendedHolder };
inline std::span<const std::string_view> words_of(KeptFor /*type*/) {
  static constexpr std::string_view kWords[] = {"", "group", "early grant", "suspended holder"};
  return kWords;
}

struct Holder : ListedClaimant {
  std::uint64_t token = 0;
  Nanoseconds lease_end_ns = 0;
  std::int64_t since_ms = 0;
  std::uint16_t permits = 0;
  bool may_be_older = false;
  KeptFor kept_for = KeptFor::kNothing;
  Nanoseconds kept_until_ns = 0;
  std::optional<std::int64_t> remaining_ms{};  // absent while the clock is LOST

  // A kept lock that no session holds has no lease, so the node states its end in both fields.
  [[nodiscard]] bool is_only_kept() const {
    return kept_until_ns != 0 && kept_until_ns == lease_end_ns;
  }
  void fields(auto& f) {
    ListedClaimant::fields(f);
    f("token", token, kId);
    f("lease_end_ns", lease_end_ns);
    f("since_ms", since_ms);
    f("permits", permits);
    f("may_be_older", may_be_older, kUnlessEmpty);
    f("kept_for", kept_for, kUnlessEmpty);
    f("kept_until_ns", kept_until_ns, kUnlessEmpty);
    f("remaining_ms", remaining_ms);
  }
};

struct Waiter : ListedClaimant {
  std::int64_t waited_ms = 0;

  void fields(auto& f) {
    ListedClaimant::fields(f);
    f("waited_ms", waited_ms);
  }
};

struct ShownLock : NamedLock {
  std::string mode{};
  std::uint32_t lcore = 0;
  std::uint16_t node = 0;
  std::uint16_t permits_max = 0;  // of a semaphore
  std::vector<Holder> holders{};
  std::size_t holder_count = 0;  // also those that did not fit
  std::uint32_t waiters = 0;
  std::optional<std::vector<Waiter>> queue{};
  std::optional<bool> rising{};
  Nanoseconds expected_wait_ns = 0;

  void fields(auto& f) {
    NamedLock::fields(f);
    f("mode", mode);
    f("lcore", lcore);
    f("node", node, kUnlessEmpty);
    f("permits_max", permits_max, kUnlessEmpty);
    f("holders", holders);
    f("holder_count", holder_count, kMayLack);
    f("waiters", waiters);
    f("queue", queue);
    f("rising", rising);
    f("expected_wait_ns", expected_wait_ns, kUnlessEmpty);
  }
};

// One client waits for another.
struct Wait : NamedLock {
  std::uint64_t session_id = 0;
  std::uint64_t waits_for = 0;
  std::int64_t waited_ms = 0;
  std::uint16_t node = 0;
  std::uint32_t waiters = 0;

  void fields(auto& f) {
    NamedLock::fields(f);
    f("session_id", session_id, kId);
    f("waits_for", waits_for, kId);
    f("waited_ms", waited_ms);
    f("node", node, kUnlessEmpty);
    f("waiters", waiters, kUnlessEmpty);
  }
};

using Deadlock = std::vector<Wait>;
using PagePlaces = std::map<std::string, std::uint64_t>;  // by node id

struct Holders : Listing {
  std::vector<ShownLock> locks{};
  std::optional<std::vector<Deadlock>> deadlocks{};
  std::optional<PagePlaces> skips{};  // for the next page

  void fields(auto& f) {
    Listing::fields(f);
    f("locks", locks);
    f("deadlocks", deadlocks);
    f("skips", skips);
  }
};

struct HoldersQuestion : LockSearch {
  static constexpr const QuestionRow& kRow = *find_question("holders");
  using Answer = Holders;

  std::string prefix{};
  bool waiting = false;  // only locks with waiters, with their queues and the deadlocks
  bool hottest = false;  // those with the most waiters
  bool queues = false;
  std::optional<PagePlaces> skips{};  // asks for a page; the limit is then for each node

  void fields(auto& f) {
    LockSearch::fields(f);
    f("prefix", prefix, kUnlessEmpty | kBytes);
    f("waiting", waiting, kUnlessEmpty);
    f("hottest", hottest, kUnlessEmpty);
    f("queues", queues, kUnlessEmpty);
    f("skips", skips);
  }
};

// An end that is not known is left out.
struct TimeSpan {
  std::optional<Nanoseconds> earliest_ns{};
  std::optional<Nanoseconds> latest_ns{};

  void fields(auto& f) {
    f("earliest_ns", earliest_ns);
    f("latest_ns", latest_ns);
  }
};

// A hold, a run of short holds, or a wait that has failed.
struct PastClaim : ListedClaimant, NamedLock {
  std::string mode{};
  std::string state{};
  TimeSpan began{};
  std::optional<TimeSpan> ended{};
  std::optional<std::uint64_t> token{};  // this and the next two are absent for a wait
  std::optional<std::uint64_t> last_token{};
  std::optional<std::uint32_t> count{};
  std::string reason{};
  std::string cause{};
  std::string successor{};
  std::uint32_t suspensions = 0;
  std::optional<std::int64_t> waited_us{};
  bool may_be_older = false;
  std::vector<std::uint16_t> nodes{};

  void fields(auto& f) {
    ListedClaimant::fields(f);
    NamedLock::fields(f);
    f("mode", mode);
    f("state", state);
    f("began", began);
    f("ended", ended);
    f("token", token, kId);
    f("last_token", last_token, kId);
    f("count", count);
    f("reason", reason, kUnlessEmpty);
    f("cause", cause, kUnlessEmpty);
    f("successor", successor, kUnlessEmpty);
    f("suspensions", suspensions, kUnlessEmpty);
    f("waited_us", waited_us);
    f("may_be_older", may_be_older, kUnlessEmpty);
    f("nodes", nodes, kUnlessEmpty);
  }
};

struct Gap : TimeSpan {
  std::string cause{};
  std::uint16_t node = 0;
  std::string text{};

  void fields(auto& f) {
    TimeSpan::fields(f);
    f("cause", cause);
    f("node", node);
    f("text", text);
  }
};

struct PastClaims : Listing {
  std::vector<PastClaim> holds{};
  std::vector<PastClaim> failed_waits{};
  std::vector<Gap> gaps{};
  Nanoseconds tai_offset_ns = 0;
  bool waits_truncated = false;
  bool loading = false;

  void fields(auto& f) {
    Listing::fields(f, waits_truncated);
    f("holds", holds);
    f("failed_waits", failed_waits, kMayLack);
    f("gaps", gaps);
    f("tai_offset_ns", tai_offset_ns);
    f("waits_truncated", waits_truncated, kMayLack);
    f("loading", loading, kUnlessEmpty);
  }
};

struct HistoryQuestion : LockSearch {
  static constexpr const QuestionRow& kRow = *find_question("history");
  using Answer = PastClaims;

  std::optional<Nanoseconds> from_ns{};
  std::optional<Nanoseconds> to_ns{};
  std::optional<std::int64_t> from_unix_ms{};
  std::optional<std::int64_t> to_unix_ms{};

  void fields(auto& f) {
    LockSearch::fields(f);
    f("from_ns", from_ns);
    f("to_ns", to_ns);
    f("from_unix_ms", from_unix_ms);
    f("to_unix_ms", to_unix_ms);
  }
};

struct HoldOrder : Question {
  std::uint16_t namespace_id = 0;
  std::string key{};
  std::uint64_t token = 0;

  void fields(auto& f) {
    Question::fields(f);
    f("namespace", namespace_id);
    f("key", key, kBytes);
    f("token", token);
  }
};

// It has a warning while the release is not stored.
struct Released : Ordered {
  std::uint32_t released = 0;

  void fields(auto& f) {
    Ordered::fields(f);
    f("released", released);
  }
};

// Takes the lock at once from the holder with the token, or from all if that is 0.
struct ForceReleaseOrder : HoldOrder {
  static constexpr const QuestionRow& kRow = *find_question("force_release");
  using Answer = Released;

  bool awaits_store = true;

  void fields(auto& f) {
    HoldOrder::fields(f);
    f("awaits_store", awaits_store);
  }
};

struct Begun : Ordered {
  bool begun = true;

  void fields(auto& f) {
    Ordered::fields(f);
    f("begun", begun);
  }
};

// See TakeBacks.
struct TakeBackOrder : HoldOrder {
  static constexpr const QuestionRow& kRow = *find_question("take_back");
  using Answer = Begun;

  std::int64_t grace_ms = 0;

  void fields(auto& f) {
    HoldOrder::fields(f);
    f("grace_ms", grace_ms);
  }
};

// The wait of that session is served before all others. It fails unless the session is healthy.
struct ChooseNextOrder : HoldOrder {
  static constexpr const QuestionRow& kRow = *find_question("choose_next");
  using Answer = Begun;

  std::uint64_t session_id = 0;

  void fields(auto& f) {
    HoldOrder::fields(f);
    f("session_id", session_id);
  }
};

}  // namespace driftlock::admin
