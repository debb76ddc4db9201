// Fuzz target: driftlockd's configuration file. Whatever is in it, the reader names what is wrong
// or yields options that are within the table's bounds, and these can be printed and read again.
#include <cstdint>
#include <string>

#include "src/base/assert.hpp"
#include "src/node/config/options.hpp"
#include "tests/fuzz/memory_file.hpp"

using namespace driftlock;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static MemoryFile file;
  file.write(data, size);
  Options options = default_options();
  if (!read_options_file(options, file.path()).empty()) return 0;
  static_cast<void>(check_together(options));
  const std::string text = options_toml(options);
  file.write(text.data(), text.size());
  Options again = default_options();
  DRIFTLOCK_ASSERT(read_options_file(again, file.path()).empty());
  DRIFTLOCK_ASSERT(options_toml(again) == text);
  return 0;
}
