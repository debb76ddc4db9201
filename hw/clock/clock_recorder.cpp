#include "hw/clock/clock_recorder.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include "hw/os/errno_error.hpp"

namespace driftlock {
namespace {

constexpr double kBlock_s = 10.0;  // a crash loses at most this much

// Refuses to write to a file that is not a recording.
Status claim(int file, const std::string& path) {
  if (flock(file, LOCK_EX | LOCK_NB) != 0) return Error{path + ": another process records into it"};
  std::array<char, kRecordingMagic.size()> begin{};
  const ssize_t bytes = pread(file, begin.data(), begin.size(), 0);
  if (bytes < 0) return errno_error(path);
  if (!kRecordingMagic.starts_with(std::string_view(begin.data(), bytes))) {
    return Error{path + " exists, and is no compact recording of a clock: name another file"};
  }
  const bool torn = std::cmp_less(bytes, begin.size());
  return torn && ftruncate(file, 0) != 0 ? errno_error(path) : done();
}

}  // namespace

ClockRecorder::ClockRecorder(const ClockModelOptions& model) {
  header_.run = std::chrono::system_clock::now().time_since_epoch().count();
  header_.model = model;
}

Status ClockRecorder::append_to(const std::string& path, std::uint64_t bytes_max) {
  path_ = path;
  bytes_max_ = bytes_max;
  return open_file();
}

void ClockRecorder::add(ClockTurn turn, const std::string& source,
                        const std::optional<ClockReference>& reference, Nanoseconds tai_offset_ns) {
  const std::lock_guard lock(mutex_);
  // A thread inherits capabilities, and a node drops those only after it has opened its files.
  if (turns_ == 0 && file_ >= 0) thread_ = std::thread([this] { run(); });
  if (reference && turn.sample.synchronized) {
    turn.measured = reference->measurement != reference_.measurement ||
                    reference->offset_ns != reference_.offset_ns;
    reference_ = *reference;
  }
  turn.offset_ns = std::llround(reference_.offset_ns);
  turn.path_delay_ns = std::llround(reference_.path_delay_ns);
  if (source != header_.source || reference_.name != header_.reference) seal();
  if (!block_) {
    header_ = {header_.run, turns_, header_.model, tai_offset_ns, source, reference_.name};
    block_.emplace(header_);
  }
  block_->add(turn);
  const auto turns = static_cast<double>(++turns_ - header_.first_turn);
  if (turns * header_.model.estimator.bank.interval_s >= kBlock_s) seal();
}

void ClockRecorder::seal() {
  if (!block_) return;
  sealed_bytes_ += sealed_.emplace_back(block_->bytes()).size();
  block_.reset();
  ++blocks_;
  for (; sealed_bytes_ > kMemoryBytes && sealed_.size() > 1; sealed_.pop_front()) {
    sealed_bytes_ -= sealed_.front().size();
  }
  wake_.notify_one();
}

void ClockRecorder::close() {
  if (thread_.joinable()) {
    {
      const std::lock_guard lock(mutex_);
      seal();
      closing_ = true;
    }
    wake_.notify_one();
    thread_.join();
  }
  if (file_ >= 0) ::close(std::exchange(file_, -1));
}

std::string ClockRecorder::recent() const {
  const std::lock_guard lock(mutex_);
  std::string bytes;
  for (const std::string& block : sealed_) bytes += block;
  if (block_) bytes += block_->bytes();
  return bytes;
}

std::string ClockRecorder::trouble() const {
  const std::lock_guard lock(mutex_);
  return trouble_;
}

void ClockRecorder::run() {
  pthread_setname_np(pthread_self(), "clock-recorder");
  std::uint64_t tried = 0;
  std::uint64_t written = 0;
  std::unique_lock lock(mutex_);
  for (bool last = false; !last;) {
    wake_.wait(lock, [&] { return closing_ || blocks_ != tried; });
    last = closing_;
    tried = blocks_;
    std::string bytes;
    for (auto due = std::min<std::uint64_t>(tried - written, sealed_.size()); due > 0; --due) {
      bytes += sealed_[sealed_.size() - due];
    }
    lock.unlock();
    const Status status = bytes.empty() ? done() : write(bytes);
    lock.lock();
    if (status.ok()) written = tried;
    trouble_ = status.ok() ? "" : status.error().message;
  }
}

Status ClockRecorder::open_file() {
  if (file_ >= 0) ::close(file_);
  file_ = open(path_.c_str(), O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC, 0644);
  if (file_ < 0) return errno_error(path_);
  Status claimed = claim(file_, path_);
  if (!claimed.ok()) ::close(std::exchange(file_, -1));
  return claimed;
}

// The file is opened anew each time, so that it may be moved away or removed.
Status ClockRecorder::write(std::string_view bytes) {
  if (Status opened = open_file(); !opened.ok()) return opened;
  off_t size = lseek(file_, 0, SEEK_END);
  if (size > 0 && size + bytes.size() > bytes_max_ / 2) {
    if (rename(path_.c_str(), (path_ + ".1").c_str()) != 0) return errno_error(path_ + ".1");
    if (Status opened = open_file(); !opened.ok()) return opened;
    size = 0;
  }
  while (!bytes.empty()) {
    const ssize_t taken = ::write(file_, bytes.data(), bytes.size());
    if (taken <= 0) break;
    bytes.remove_prefix(taken);
  }
  if (bytes.empty() && fdatasync(file_) == 0) return done();
  const Error error = errno_error(path_);
  return ftruncate(file_, size) == 0 ? error : errno_error(path_);  // all of it is written again
}

}  // namespace driftlock
