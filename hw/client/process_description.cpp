#include "hw/client/process_description.hpp"

#include <unistd.h>

#include <array>
#include <cstdlib>
#include <fstream>

namespace driftlock {
namespace {

std::string environment(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr ? value : "";
}

std::string host_name() {
  std::array<char, 256> name{};
  return gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

std::string program_name() {
  std::ifstream file("/proc/self/cmdline");
  std::string path;
  std::getline(file, path, '\0');
  return path.substr(path.rfind('/') + 1);
}

// Calls visit(word) for each of a list with commas.
template <typename Visit>
void for_each_word(const std::string& list, const Visit& visit) {
  for (std::size_t at = 0; at <= list.size();) {
    const std::size_t end = std::min(list.find(',', at), list.size());
    std::string word = list.substr(at, end - at);
    word.erase(0, word.find_first_not_of(' '));
    word.erase(word.find_last_not_of(' ') + 1);
    if (!word.empty()) visit(word);
    at = end + 1;
  }
}

}  // namespace

Status check_telling(const std::string& what) {
  Status status = done();
  for_each_word(what, [&status](const std::string& word) {
    for (const char* known : {"none", "host", "process", "program", "text"}) {
      if (word == known) return;
    }
    status = Error{"\"" + word + "\" is none of host, process, program, text, none"};
  });
  return status;
}

Status check_description(const ClientDescription& description) {
  if (description.text.size() <= ClientDescription::kTextBytesMax) return done();
  return Error{"a description has " + std::to_string(ClientDescription::kTextBytesMax) +
               " bytes at most, this one " + std::to_string(description.text.size()) +
               "; a lock's value may have " + std::to_string(wire::kValueBytesMax)};
}

ClientDescription describe_process(const Telling& telling) {
  const std::string own = environment("DRIFTLOCK_TELL");
  const std::string& what = own.empty() ? telling.what : own;
  const auto tells = [&what](const std::string& item) {
    bool named = what.empty();
    for_each_word(what, [&](const std::string& word) { named |= word == item; });
    return named;
  };
  ClientDescription description;
  if (tells("host")) description.host = host_name();
  if (tells("process")) {
    description.process = std::to_string(telling.process != 0 ? telling.process : getpid());
  }
  if (tells("program")) {
    description.program = telling.program.empty() ? program_name() : telling.program;
  }
  if (tells("text")) {
    description.text = telling.text.empty() ? environment("DRIFTLOCK_DESCRIPTION") : telling.text;
    if (description.text.empty()) description.text = telling.usual_text;
  }
  return description;
}

}  // namespace driftlock
