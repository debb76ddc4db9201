// KalmanFilter<N>: one clock against its source, with two states (offset, frequency) or three (and
// drift). Owned by the clock thread, not thread-safe. Invariant: the covariance stays symmetric and
// positive semidefinite (Joseph form).
//
//   state     X = [x, y, d]'   x offset of the source from the local timescale, ns
//                              y its frequency, ns/s (1 ns/s = 1 ppb = 1e-9 s/s)
//                              d its drift, ns/s^2 (three-state filter only)
//   dynamics  dx = y dt + dW1,  dy = d dt + dW2,  dd = dW3,  Wi Brownian of power qi
//                  | 1  t  t^2/2 |
//             F =  | 0  1  t     |
//                  | 0  0  1     |
//                  | q1 t + q2 t^3/3 + q3 t^5/20   q2 t^2/2 + q3 t^4/8   q3 t^3/6 |
//             Q =  |           .                   q2 t     + q3 t^3/3   q3 t^2/2 |
//                  |           .                           .             q3 t     |
//   measured  z = H X + v,  H = [1 0 0],  var v = R
//
// Q is the exact integral of F(s) diag(q) F(s)' over the step, so that samples may come at any
// spacing. With two states the third row and column, and q3, are left out. The update is Joseph's:
// P = (I - KH) P (I - KH)' + K R K', positive semidefinite for any gain.
//
// Source: L. Galleani, "A tutorial on the two-state model of the atomic clock noise", Metrologia 45
// (2008) S175; R. G. Brown, P. Hwang, "Introduction to Random Signals and Applied Kalman
// Filtering".
#pragma once

#include <Eigen/Core>
#include <Eigen/LU>
#include <array>

#include "src/clock/forecast.hpp"

namespace driftlock {

template <int kStates>
class KalmanFilter {
  static_assert(kStates == 2 || kStates == 3);

 public:
  using Vector = Eigen::Matrix<double, kStates, 1>;
  using Matrix = Eigen::Matrix<double, kStates, kStates>;

  // The matrices of one step. They depend on its length alone, so a bank's filters share them.
  class Step {
   public:
    explicit Step(double t)
        : f_(cut(Eigen::Matrix3d{{1, t, t * t / 2},  //
                                 {0, 1, t},
                                 {0, 0, 1}})),
          per_q1_(cut(Eigen::Matrix3d{{t, 0, 0},  //
                                      {0, 0, 0},
                                      {0, 0, 0}})),
          per_q2_(cut(Eigen::Matrix3d{{t * t * t / 3, t * t / 2, 0},  //
                                      {t * t / 2, t, 0},
                                      {0, 0, 0}})),
          per_q3_(cut(Eigen::Matrix3d{{t * t * t * t * t / 20, t * t * t * t / 8, t * t * t / 6},
                                      {t * t * t * t / 8, t * t * t / 3, t * t / 2},
                                      {t * t * t / 6, t * t / 2, t}})) {}

    [[nodiscard]] const Matrix& f() const { return f_; }
    [[nodiscard]] Matrix q(const ProcessNoise& noise) const {
      if constexpr (kStates == 2) return noise.q1 * per_q1_ + noise.q2 * per_q2_;
      return noise.q1 * per_q1_ + noise.q2 * per_q2_ + noise.q3 * per_q3_;
    }

   private:
    static Matrix cut(const Eigen::Matrix3d& all) { return all.topLeftCorner<kStates, kStates>(); }

    Matrix f_;
    Matrix per_q1_;
    Matrix per_q2_;
    Matrix per_q3_;
  };

  // Starts over from offset, frequency and drift (ns, ns/s, ns/s^2) with independent variances.
  void reset(const Vector& state, const Vector& variance) {
    x_ = state;
    p_ = variance.asDiagonal();
  }

  void predict(const Step& step, const ProcessNoise& noise) {
    const Matrix& f = step.f();
    x_ = f * x_;
    const Matrix fp = f.lazyProduct(p_);
    p_ = fp.lazyProduct(f.transpose()) + step.q(noise);
  }
  void predict(double dt_s, const ProcessNoise& noise) { predict(Step(dt_s), noise); }

  [[nodiscard]] Innovation innovation(double offset_ns, double variance_ns2) const {
    return {offset_ns - x_(0), p_(0, 0) + variance_ns2};
  }

  // The caller has gated the innovation, which is that of this state. `r` is the measurement's
  // variance, ns^2.
  void update(const Innovation& innovation, double r) {
    const Vector k = p_.col(0) / innovation.variance_ns2;          // P H' / S
    const Matrix ap = p_ - k.lazyProduct(p_.row(0));               // A P, with A = I - K H
    const Matrix apa = ap - ap.col(0).lazyProduct(k.transpose());  // A P A'
    const Matrix joseph = apa + r * k.lazyProduct(k.transpose());
    x_ += k * innovation.value_ns;
    const Vector before = p_.diagonal();
    p_ = (joseph + joseph.transpose()) / 2;  // rounding must not make it asymmetric
    if (!is_resolved(before)) [[unlikely]]
      p_ = (kStates * p_.diagonal().cwiseAbs() + kResolution * before).eval().asDiagonal();
  }

  // After a step: resets the offset, keeps the other states, and adds `frequency_variance`.
  void restart_offset(double offset_ns, double variance_ns2, double frequency_variance) {
    x_(0) = offset_ns;
    p_.row(0).setZero();
    p_.col(0).setZero();
    p_(0, 0) = variance_ns2;
    p_(1, 1) += frequency_variance;
  }

  // Offset, frequency, drift.
  [[nodiscard]] double state(int i) const { return x_(i); }
  [[nodiscard]] double covariance(int row, int column) const { return p_(row, column); }

  // The offset forecast dt ahead, as coefficients of 1, dt, dt^2.
  [[nodiscard]] ForecastMean forecast_mean() const {
    return {x_(0), x_(1), kStates > 2 ? x_(kStates - 1) / 2 : 0.0};
  }
  // Var(x + y dt + d dt^2/2) and what Q adds, as coefficients of 1, dt, dt^2, ... dt^5.
  [[nodiscard]] std::array<double, 6> forecast_variance(const ProcessNoise& noise) const {
    std::array<double, 6> v{p_(0, 0), 2 * p_(0, 1) + noise.q1, p_(1, 1), noise.q2 / 3};
    if constexpr (kStates > 2) {
      v[2] += p_(0, 2);
      v[3] += p_(1, 2);
      v[4] = p_(2, 2) / 4;
      v[5] = noise.q3 / 20;
    }
    return v;
  }

 private:
  // An update cannot shrink a variance by more than this factor: the rest would be rounding.
  static constexpr double kResolution = 1e-13;

  // False if rounding has spoiled an update, as after a step of a second on a clock that is good to
  // a nanosecond. The covariance then restarts from a diagonal that covers it.
  [[nodiscard]] bool is_resolved(const Vector& before) const {
    const double minor = p_(0, 0) * p_(1, 1) - p_(0, 1) * p_(0, 1);
    const bool is_fine = p_(0, 0) >= 0 && minor >= 0 && p_(1, 1) >= kResolution * before(1);
    if constexpr (kStates == 2) {
      return is_fine;
    } else {
      return is_fine && p_(2, 2) >= kResolution * before(2) && p_.determinant() >= 0;
    }
  }

  Vector x_ = Vector::Zero();
  Matrix p_ = Matrix::Zero();
};

}  // namespace driftlock
