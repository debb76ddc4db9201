// The admin socket's answer about what prediction has done so far, and its kill switch.
#pragma once

#include "src/answers/clients.hpp"
#include "src/node/node_view.hpp"

namespace driftlock {

[[nodiscard]] admin::Prediction prediction_answer(const PredictorThread& predictor);
[[nodiscard]] Result<admin::PredictionSet> set_prediction(PredictorThread& predictor,
                                                          const admin::PredictOrder& order);

}  // namespace driftlock
