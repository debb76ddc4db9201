// What Prometheus's own clients tell of their process, under the same names.
#pragma once

#include "src/node/web/metric_writer.hpp"

namespace driftlock {

void write_process(MetricWriter& out, double started_unix_s);

}  // namespace driftlock
