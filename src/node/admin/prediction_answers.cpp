#include "src/node/admin/prediction_answers.hpp"

namespace driftlock {
namespace {

const char* action_text(OrderKind kind) {
  switch (kind) {
    case OrderKind::kTerms:
      return "kept a lease's term ahead";
    case OrderKind::kAskLow:
      return "asked to renew, at low priority";
    case OrderKind::kAskNormal:
      return "asked to renew again";
    case OrderKind::kFail:
      return "overtaken while it is silent";
    case OrderKind::kRestore:
      return "trusted again";
    case OrderKind::kStepDown:
      return "asked to step down";
    case OrderKind::kRecovered:
      return "no longer about to fail";
  }
  return to_string(kind);
}

admin::Forecasts forecasts_of(const ForecastTally& tally) {
  using enum ForecastOutcome;
  admin::Forecasts forecasts{.expected = tally.expected(),
                             .within = tally.count(kWithin),
                             .earlier = tally.count(kEarlier),
                             .later = tally.count(kLater),
                             .refuted = tally.count(kRefuted),
                             .averted = tally.count(kAverted)};
  for (const ForecastTally::Quarter& each : tally.quarters())
    forecasts.quarters.push_back({each.scored, each.expected, each.came_true});
  return forecasts;
}

admin::Action action_of(const RenewalSummary& renewal, std::size_t kind) {
  admin::Action action{.text = action_text(static_cast<OrderKind>(kind)),
                       .done = renewal.actions[kind][0],
                       .rehearsed = renewal.actions[kind][1]};
  for (std::size_t outcome = 0; outcome < kRenewalOutcomes; ++outcome) {
    if (const std::uint64_t count = renewal.outcomes[kind][outcome]; count > 0)
      action.outcomes[to_string(static_cast<RenewalOutcome>(outcome))] = count;
  }
  return action;
}

}  // namespace

admin::Prediction prediction_answer(const PredictorThread& predictor) {
  const PredictorReport report = predictor.report();
  const RenewalSummary& renewal = report.renewal;
  admin::Prediction answer{.mode = to_string(report.mode),
                           .forecasts = forecasts_of(report.predictor.forecasts),
                           .runs_remembered = report.predictor.runs_remembered,
                           .backed_off = report.predictor.backed_off,
                           .out_of_budget = renewal.out_of_budget,
                           .self_suspect = renewal.self_suspect,
                           .self_suspicions = renewal.self_suspicions,
                           .pauses = renewal.pauses,
                           .revoked = renewal.revoked,
                           .term_mean_s = renewal.term_mean_s};
  for (std::size_t kind = 0; kind < kOrderKinds; ++kind)
    answer.actions[to_string(static_cast<OrderKind>(kind))] = action_of(renewal, kind);
  return answer;
}

Result<admin::PredictionSet> set_prediction(PredictorThread& predictor,
                                            const admin::PredictOrder& order) {
  PredictionMode mode = PredictionMode::kOff;
  if (!parse_mode(order.mode, mode)) return Error{"mode is one of off, shadow, act"};
  if (!predictor.set_mode(mode))
    return Error{"the node was started with predict.mode = \"off\" and has no profiles"};
  return admin::PredictionSet{{}, to_string(mode)};
}

}  // namespace driftlock
