// Views a vector as an Eigen array, so that the headers of src/clock need not include Eigen. Pure.
#pragma once

#include <Eigen/Core>
#include <vector>

namespace driftlock {

[[nodiscard]] inline Eigen::Map<Eigen::ArrayXd> as_array(std::vector<double>& values) {
  return {values.data(), static_cast<Eigen::Index>(values.size())};
}
[[nodiscard]] inline Eigen::Map<const Eigen::ArrayXd> as_array(const std::vector<double>& values) {
  return {values.data(), static_cast<Eigen::Index>(values.size())};
}

// Logarithms and exponentials for weights, which need few digits: single precision is faster.
// The casts are separate loops, since Eigen does not vectorize an expression that has one.
[[nodiscard]] inline Eigen::ArrayXd coarse_log(Eigen::ArrayXd values) {
  Eigen::ArrayXf single = values.cast<float>();
  single = single.max(1e-37F).min(1e37F).log();
  values = single.cast<double>();
  return values;
}
// For values up to 0. The least result is exp(-80).
[[nodiscard]] inline Eigen::ArrayXd coarse_exp(Eigen::ArrayXd values) {
  Eigen::ArrayXf single = values.cast<float>();
  single = single.max(-80.0F).exp();
  values = single.cast<double>();
  return values;
}

}  // namespace driftlock
