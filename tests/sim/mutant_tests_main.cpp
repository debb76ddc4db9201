// Runs unit tests with the deliberate bug switched on that the environment's MUTATION names.
#include <gtest/gtest.h>

#include <cstdlib>
#include <string_view>

#include "tests/sim/simulator/mutation.hpp"

int main(int argc, char** argv) {
  const char* const wanted = std::getenv("MUTATION");
  int index = 0;
  for (const driftlock::mutation::Mutation& each : driftlock::mutation::all()) {
    if (wanted != nullptr && std::string_view(wanted) == each.name)
      driftlock::mutation::activate(index);
    ++index;
  }
  ::testing::InitGoogleTest(&argc, argv);
  return RUN_ALL_TESTS();
}
