// `driftlock keygen`: a fresh long-term key, as an entry for key files.
#pragma once

#include <cstdint>
#include <string>

namespace driftlock::cli {

// `text` is printable. The result is a string in TOML, and in YAML.
[[nodiscard]] std::string in_quotes(const std::string& text);
[[nodiscard]] std::string key_entry(std::uint64_t id, const std::string& name,
                                    const std::string& key, bool encrypts);
// The shell makes `> client.key` readable for all, and clients refuse such a file. Call this before
// a key file is printed.
void protect_output();

}  // namespace driftlock::cli
