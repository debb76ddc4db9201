#include "src/command/setup/etcd_release.hpp"

#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include <array>
#include <cstring>

#include "hw/os/descriptor.hpp"
#include "src/base/text_lists.hpp"

namespace driftlock::cli {
namespace {

// The output of `etcd --version`.
std::string etcd_version() {
  const Descriptor output(memfd_create("version", MFD_CLOEXEC));
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, output.get(), STDOUT_FILENO);
  std::array<std::string, 3> words{"etcd", "--version", kEtcdVariable};
  const std::array<char*, 3> arguments{words[0].data(), words[1].data(), nullptr};
  const std::array<char*, 2> environment{words[2].data(), nullptr};
  pid_t etcd = 0;
  if (posix_spawnp(&etcd, "etcd", &files, nullptr, arguments.data(), environment.data()) == 0)
    waitpid(etcd, nullptr, 0);
  posix_spawn_file_actions_destroy(&files);
  std::array<char, 256> text{};
  return pread(output.get(), text.data(), text.size() - 1, 0) > 0 ? text.data() : "";
}

}  // namespace

std::string installed_etcd_release() {
  constexpr std::string_view kLabel = "etcd Version: ";
  const std::string said = etcd_version();
  if (!said.contains(kLabel)) return "";
  const std::vector<std::string> numbers =
      split(said.substr(said.find(kLabel) + kLabel.size()), '.');
  return numbers.size() < 3 ? "" : numbers[0] + "." + numbers[1];
}

bool is_older_release(const std::string& release, const std::string& other) {
  return !release.empty() && strverscmp(release.c_str(), other.c_str()) < 0;
}

}  // namespace driftlock::cli
