// ClientProfile: running totals of what one session has done. Written by the lcore that serves the
// session, through ProfileRecorder; copied by the predictor thread, which sees a whole update or
// none (sequence), and judges the differences between two copies. Totals wrap.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>

#include "src/base/spsc_ring.hpp"
#include "src/base/time.hpp"
#include "src/lock/activity.hpp"
#include "src/predict/cell.hpp"
#include "src/wire/wire.hpp"

namespace driftlock {

// A client renews at a third of its term, give or take a tenth.
[[nodiscard]] constexpr Nanoseconds renewal_due_after(Nanoseconds term_ns) {
  return term_ns / 30 * 11;
}

// The term at which a renewal with this delay is read before work is told to stop, a third of the
// term before the lease ends.
[[nodiscard]] constexpr Nanoseconds shortest_term_for(Nanoseconds delay_ns) {
  return delay_ns * 10 / 3;
}

// Whether a hold has exceeded its prediction enough to be reported.
[[nodiscard]] constexpr bool is_overlong(Nanoseconds held_ns, Nanoseconds predicted_ns) {
  return held_ns >= 100 * kMillisecond && predicted_ns > 0 && held_ns / 10 >= predicted_ns;
}

// Durations are summed as log2 of nanoseconds, because they spread over orders of magnitude.
inline constexpr float kPerOctave = 16.0F;

struct ProfileTotals {
  Cell<std::uint32_t> operations{0};
  Cell<std::uint32_t> datagrams{0};
  Cell<std::uint32_t> repeats{0};  // of a request that had its final answer
  Cell<std::uint32_t> late_us{0};  // silence after a renewal was due
  Cell<std::uint32_t> holds{0};
  Cell<std::uint32_t> hold_octaves{0};
  Cell<std::uint32_t> path_requests{0};  // as the probe of the client's host reports
  Cell<std::uint32_t> path_replies{0};
  Cell<std::uint32_t> path_octaves{0};  // each report's p99, once for each reply
  Cell<std::uint32_t> host_ms{0};       // of the agent's last report; 0: there was none
  Cell<std::uint32_t> acquires{0};
  std::array<Cell<std::uint64_t>, 2> mix{};  // eight counts of 16 bits; see LockMix
};

struct OverlongHold {
  Cell<Nanoseconds> ended_tai_ns{0};  // 0: there was none
  Cell<std::uint32_t> held_us{0};
  Cell<std::uint32_t> predicted_us{0};
};

struct ProfileFields {
  Cell<std::uint64_t> session_id{0};  // 0: nobody
  Cell<std::uint64_t> client_id{0};
  Cell<Nanoseconds> first_tai_ns{0};
  Cell<Nanoseconds> last_tai_ns{0};
  Cell<Nanoseconds> lease_end_ns{0};           // as last answered
  Cell<Nanoseconds> term_ns{0};                // as last answered
  Cell<Nanoseconds> transit_floor_ns{0};       // least of this window of requests and the last one
  Cell<Nanoseconds> transit_floor_next_ns{0};  // least of this window alone
  Cell<std::uint64_t> answered{0};             // request slot and sequence of the last final answer
  Cell<std::uint32_t> transit_samples{0};
  Cell<std::uint32_t> node_us{0};       // the longest wait in the node; it halves every second
  Cell<std::uint32_t> delay_max_us{0};  // the most by which a renewal was read after it was due
  ProfileTotals totals;
  OverlongHold overlong;  // the last
  using HostWords = std::array<std::uint64_t, 2>;
  std::array<Cell<std::uint64_t>, 2> host_words{};  // the last HostSigns

  [[nodiscard]] HostSigns host() const {
    return std::bit_cast<HostSigns>(HostWords{host_words[0], host_words[1]});
  }
  void begin(const Activity& activity);  // resets the profile for a new session
  void update(const Activity& activity);
  void update_path(const PathReport& report);

 private:
  void update_datagram(const Activity& activity);
  void update_hold(const Activity& activity);
};

struct alignas(64) ClientProfile : ProfileFields {
  std::atomic<std::uint32_t> sequence{0};  // odd while an update is under way

  ClientProfile() = default;
  ClientProfile(const ClientProfile& other) : ProfileFields(other) {}
  ClientProfile& operator=(const ClientProfile&) = delete;
};
static_assert(sizeof(ClientProfile) <= 192);

// log2 of a duration from the bits of its float: within 0.09, monotone, and a few instructions.
[[nodiscard]] float rough_log2(Nanoseconds duration_ns);

// The few fields that show whether a session is alive, for frequent scans of all sessions.
struct ProfileGlance {
  std::uint64_t session_id = 0;
  std::uint64_t client_id = 0;
  Nanoseconds last_tai_ns = 0;
  Nanoseconds lease_end_ns = 0;
  Nanoseconds term_ns = 0;
};

// What a session has asked for and has, for people.
struct ProfileTally {
  std::uint64_t client_id = 0;
  Nanoseconds last_tai_ns = 0;
  std::uint32_t operations = 0;
  std::uint32_t delay_max_us = 0;
};

// The profiles of one lcore's sessions, by session index. Allocated once.
class ProfileTable {
 public:
  explicit ProfileTable(std::size_t sessions_max)
      : size_(sessions_max),
        profiles_(std::make_unique<ClientProfile[]>(sessions_max)),
        runs_(std::clamp<std::size_t>(sessions_max, 16, 4096)) {}

  [[nodiscard]] std::size_t size() const { return size_; }
  // One past the highest place ever used: a scan can stop there. reader: any thread; may lag behind
  // a session's first operation by a moment.
  [[nodiscard]] std::size_t reached() const { return reached_.load(std::memory_order_relaxed); }
  // writer: the lcore.
  void reach(std::size_t index) {
    if (index >= reached()) reached_.store(index + 1, std::memory_order_relaxed);
  }
  // Whether anything is noted: the kill switch. writer: a control thread; reader: the lcore.
  void set_recording(bool on) { recording_.store(on, std::memory_order_relaxed); }
  [[nodiscard]] bool recording() const { return recording_.load(std::memory_order_relaxed); }
  [[nodiscard]] ClientProfile& at(std::size_t index) { return profiles_[index]; }
  // Agents' reports are too large for a profile, and outlive it. producer: the lcore; consumer: the
  // predictor thread.
  [[nodiscard]] SpscRing<RunReport>& runs() const { return runs_; }
  // Passes a copy to `take`. False if the index is unused, or an update lasts for more than a few
  // tries. reader: any thread.
  template <typename Take>
  bool read(std::size_t index, const Take& take) const;
  // Like read(), for the liveness fields alone.
  bool glance(std::size_t index, ProfileGlance& out) const {
    return attempt(index, [&out](const ClientProfile& live) {
      out = {live.session_id, live.client_id, live.last_tai_ns, live.lease_end_ns, live.term_ns};
      return [] {};
    });
  }
  bool tally(std::size_t index, ProfileTally& out) const {
    return attempt(index, [&out](const ClientProfile& live) {
      out = {live.client_id, live.last_tai_ns, live.totals.operations, live.delay_max_us};
      return [] {};
    });
  }

 private:
  template <typename Copy>
  bool attempt(std::size_t index, const Copy& copy) const;

  const std::size_t size_;
  const std::unique_ptr<ClientProfile[]> profiles_;
  mutable SpscRing<RunReport> runs_;
  std::atomic<bool> recording_{true};
  std::atomic<std::size_t> reached_{0};
};

// The fast path's observer: writer of one table. Lives on the lcore.
class ProfileRecorder {
 public:
  explicit ProfileRecorder(ProfileTable& table) : table_(table) {}
  void observe(const Activity& activity);
  void observe_path(const PathReport& report);
  // If the ring is full, the report is lost, like a datagram.
  void observe_run(const RunReport& report) {
    if (table_.recording()) static_cast<void>(table_.runs().push(report));
  }

 private:
  // Changes a profile so that readers see the whole change or none.
  template <typename Change>
  static void write(ClientProfile& profile, const Change& change);
  ProfileTable& table_;
};

template <typename Copy>
bool ProfileTable::attempt(std::size_t index, const Copy& copy) const {
  constexpr int kTries = 8;
  const ClientProfile& live = profiles_[index];
  for (int i = 0; i < kTries; ++i) {
    const std::uint32_t before = live.sequence.load(std::memory_order_acquire);
    if ((before & 1U) != 0) continue;
    if (live.session_id == 0) return false;
    const auto taken = copy(live);
    // The copy is complete before the sequence is read again.
    std::atomic_thread_fence(std::memory_order_acquire);
    if (live.sequence.load(std::memory_order_relaxed) != before) continue;
    taken();
    return true;
  }
  return false;
}

template <typename Take>
bool ProfileTable::read(std::size_t index, const Take& take) const {
  return attempt(index, [&take](const ClientProfile& live) {
    return [&take, copy = ClientProfile(live)] { take(copy); };
  });
}

}  // namespace driftlock
