// The words in which a finding says what is wrong with a client. Texts are printable.
#pragma once

#include <string>

#include "src/predict/score.hpp"

namespace driftlock {

// "2.1 s"
[[nodiscard]] std::string duration_words(Nanoseconds duration_ns);
// Why the client is suspect: "silent for 2.1 s". `for_ns`: how long that has lasted.
[[nodiscard]] std::string cause_words(const ClientScore& score, Nanoseconds for_ns);
// Why a client with a warning counts as failing.
[[nodiscard]] std::string failure_words(ClientScore score);
// "runs out of descriptors in 4 to 9 minutes (80%); 962 of 1024 in use, a failure is 62% likely"
[[nodiscard]] std::string forecast_words(const Warning& warning);
// "differs from its peers in descriptors: 412 against 14"
[[nodiscard]] std::string difference_words(const Difference& difference);
// "memory", "descriptors", or the name that the program gave.
[[nodiscard]] std::string resource_name(const Warning& warning);

}  // namespace driftlock
