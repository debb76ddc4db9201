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

}  // namespace driftlock
