#include "tools/eval/worker_habits.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <cmath>
#include <cstring>
#include <ctime>
#include <thread>

namespace driftlock::eval {
namespace {

constexpr Nanoseconds kDayNs = 600 * kSecond;
constexpr std::size_t kPage = 4096;

Nanoseconds ns(double duration_s) {
  return static_cast<Nanoseconds>(duration_s * 1e9);
}

}  // namespace

Pace::Pace(const Habits& habits)
    : habits_(habits), random_(habits.seed), night_phase_ns_(ns(600.0 * random_.uniform())) {}

bool Pace::is_night(Nanoseconds now_ns) const {
  return habits_.nights && (now_ns + night_phase_ns_) % kDayNs < kDayNs / 3;
}

Nanoseconds Pace::after(Nanoseconds now_ns, double mean_s) {
  return now_ns + ns(mean_s * random_.exponential());
}

Nanoseconds Pace::think_ns(Nanoseconds now_ns) {
  if (now_ns >= burst_until_ns_) {
    burst_from_ns_ = after(now_ns, 300.0);
    burst_until_ns_ = burst_from_ns_ + ns(5.0 + 25.0 * random_.uniform());
  }
  const bool bursts = habits_.bursts && now_ns >= burst_from_ns_;
  const double factor = (bursts ? 0.05 : 1.0) * (is_night(now_ns) ? 10.0 : 1.0);
  return ns(habits_.think_s * factor * random_.exponential());
}

Nanoseconds Pace::hold_ns(Nanoseconds now_ns) {
  const double factor = is_night(now_ns) ? 2.0 : 1.0;
  return ns(habits_.hold_s * factor * std::exp(habits_.spread * random_.normal()));
}

void Pace::pause_if_due(Nanoseconds now_ns) {
  if (!habits_.pauses || now_ns < pause_at_ns_) return;
  if (pause_at_ns_ != 0) {
    std::this_thread::sleep_for(std::chrono::nanoseconds(ns(0.05 + 0.45 * random_.uniform())));
  }
  pause_at_ns_ = after(now_ns, 60.0);
}

Work::~Work() {
  if (mapped_ != nullptr) munmap(mapped_, bytes_);
  if (descriptor_ >= 0) close(descriptor_);
}

Status Work::open(const std::string& kind, const std::string& file) {
  kind_ = kind;
  if (kind != "memory" && kind != "disk") return done();
  descriptor_ = ::open(file.c_str(), O_RDONLY | O_CLOEXEC | (kind == "disk" ? O_DIRECT : 0));
  if (descriptor_ < 0) return Error{"--file " + file + ": " + std::strerror(errno)};
  if (kind == "disk") return done();
  bytes_ = static_cast<std::size_t>(lseek(descriptor_, 0, SEEK_END));
  void* mapped = mmap(nullptr, bytes_, PROT_READ, MAP_SHARED, descriptor_, 0);
  if (mapped == MAP_FAILED) return Error{"--file " + file + ": " + std::strerror(errno)};
  mapped_ = mapped;
  madvise(mapped_, bytes_, MADV_RANDOM);
  return done();
}

void Work::run() const {
  if (kind_ == "cpu") {
    const std::clock_t until = std::clock() + CLOCKS_PER_SEC / 200;
    while (std::clock() < until) {
    }
  } else if (kind_ == "disk") {
    alignas(kPage) std::array<char, 4 * kPage> block;
    DRIFTLOCK_ASSERT(pread(descriptor_, block.data(), block.size(), 0) >= 0);
  }
  const auto* pages = static_cast<const volatile char*>(mapped_);
  for (std::size_t at = 0; at < bytes_; at += kPage) static_cast<void>(pages[at]);
}

void Work::leak_up_to(std::size_t bytes) {
  constexpr std::size_t kPiece = 16 * kPage;
  while (leaked_.size() * kPiece < bytes) leaked_.emplace_back(kPiece, 'x');
}

}  // namespace driftlock::eval
