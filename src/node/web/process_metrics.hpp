// The standard process metrics of Prometheus client libraries.
#pragma once

#include "src/node/web/metric_writer.hpp"

namespace driftlock {

void write_process(MetricWriter& out, double started_unix_s);

}  // namespace driftlock
