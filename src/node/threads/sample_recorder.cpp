#include "src/node/threads/sample_recorder.hpp"

#include <cerrno>
#include <cstring>

#include "src/node/log/log.hpp"

namespace driftlock {

Result<std::unique_ptr<SampleRecorder>> SampleRecorder::open(const std::string& path) {
  File file(std::fopen(path.c_str(), "wbe"), std::fclose);
  if (!file || std::fwrite(kSamplesMagic.data(), kSamplesMagic.size(), 1, file.get()) != 1) {
    return Error{"predict.recording: " + path + ": " + std::strerror(errno)};
  }
  return std::unique_ptr<SampleRecorder>(new SampleRecorder(std::move(file)));
}

void SampleRecorder::write(std::span<const ClientSample> samples) {
  constexpr std::size_t kBytesMax = std::size_t{1} << 30U;
  if (!file_ || samples.empty()) return;
  bytes_ += samples.size_bytes();
  const bool full = bytes_ > kBytesMax;
  if (!full && std::fwrite(samples.data(), samples.size_bytes(), 1, file_.get()) == 1 &&
      std::fflush(file_.get()) == 0) {
    return;
  }
  log_line(LogLevel::kWarning, "predict.recording has ended",
           {{"reason", full ? "1 GiB is written" : std::strerror(errno)}});
  file_.reset();
}

}  // namespace driftlock
