// SampleRecorder: writes the predictor's samples to the file of `predict.recording`, for
// `driftlock-eval warnings`. Owned by the predictor thread.
#pragma once

#include <cstdio>
#include <memory>
#include <span>
#include <string>

#include "src/base/result.hpp"
#include "src/predict/sample.hpp"

namespace driftlock {

class SampleRecorder {
 public:
  // Replaces the file.
  [[nodiscard]] static Result<std::unique_ptr<SampleRecorder>> open(const std::string& path);
  // At 1 GiB, or if the file cannot be written, the recording ends and the log says so.
  void write(std::span<const ClientSample> samples);

 private:
  using File = std::unique_ptr<std::FILE, int (*)(std::FILE*)>;
  explicit SampleRecorder(File file) : file_(std::move(file)) {}

  File file_;  // null: it has ended
  std::size_t bytes_ = 0;
};

}  // namespace driftlock
