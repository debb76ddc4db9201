// FilterBank<N>: many Kalman filters over one clock, each with its own ratio of process to
// measurement noise, weighted by how well each has predicted the samples. This is how q and R are
// learned: no noise level is configured. Owned by the clock thread. Invariant: the weights sum to
// 1.
#pragma once

#include <optional>
#include <vector>

#include "src/clock/forecast.hpp"

namespace driftlock {

struct FilterBankOptions {
  double interval_s = 1.0;  // usual spacing of the samples: the grid's unit of time
  double memory = 4096.0;   // samples over which the noise is learned
};

// Defined in filter_bank.cpp, which keeps Eigen out of this header.
template <int kStates>
struct BankMember;

template <int kStates>
class FilterBank {
 public:
  // Weights cost more than the filters: a bank whose members are only used singly has none, and no
  // mixture.
  enum class Use { kMixture, kMembers };
  explicit FilterBank(const FilterBankOptions& options, Use use = Use::kMixture);
  FilterBank(const FilterBank& other);
  FilterBank(FilterBank&& other) noexcept;
  FilterBank& operator=(const FilterBank& other);
  FilterBank& operator=(FilterBank&& other) noexcept;
  ~FilterBank();

  void start(double offset_ns);
  // Flattened, since a call for each member costs as much as its arithmetic.
  [[gnu::flatten]] void coast(double dt_s);
  // `relative_noise` is this measurement's variance over the usual one.
  [[gnu::flatten]] void observe(double offset_ns, double relative_noise);
  // Learns the noise from a sample without updating the filters' states.
  void learn(double offset_ns, double relative_noise);
  void restart_offset(double offset_ns, double frequency_variance);

  // The mixture's forecast from now on. `prior_ns2` stands for R until R is learned.
  [[nodiscard]] ForecastCurve curve(double prior_ns2) const;
  // One member's forecast, and all members' means in the order of their indices.
  [[nodiscard]] std::size_t size() const { return weight_.size(); }
  [[nodiscard]] ForecastCurve member_curve(std::size_t index, double prior_ns2) const;
  [[nodiscard]] ForecastMean member_mean(std::size_t index) const;
  // Writes the members' means from index `first` on.
  void write_means(ForecastMeans& means, std::size_t first) const;
  // The learned variance of a measurement, widened as long as few samples stand behind it.
  [[nodiscard]] double measurement_variance(double prior_ns2) const;
  // The mixture's mean process noise.
  [[nodiscard]] ProcessNoise process_noise() const;

 private:
  using Member = BankMember<kStates>;
  struct Mixture {
    double prior_ns2 = 0.0;
    ForecastCurve curve;
    double measurement_ns2 = 0.0;
  };
  void weigh();
  [[nodiscard]] const Mixture& mixture(double prior_ns2) const;
  [[nodiscard, gnu::flatten]] Mixture mix(double prior_ns2) const;
  [[nodiscard]] double learned(std::size_t index) const;
  [[nodiscard]] double scale(std::size_t index, double prior_ns2) const;

  FilterBankOptions options_;
  Use use_;
  std::vector<Member> members_;
  // One value for each member.
  std::vector<double> variance_;      // S of the latest innovation
  std::vector<double> squares_;       // discounted sum of nu^2/S: R is squares/count_
  std::vector<double> log_variance_;  // discounted sum of log S
  std::vector<double> weight_;
  mutable std::optional<Mixture> mixture_;  // cached mixture of the current members
  double per_square_ = 1.0;                 // R, widened for count_, over squares
  double count_ = 0.0;                      // discounted number of innovations behind squares
  int observed_ = 0;                        // since the start; saturates
};

}  // namespace driftlock
