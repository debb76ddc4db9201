// PrivateNode: a node on loopback with a key and a folder of its own, and perhaps an agent, for
// `driftlock dev` and `driftlock accept-nic`. Its processes end with this object, or with this
// process.
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <string>
#include <vector>

#include "hw/os/descriptor.hpp"
#include "src/base/result.hpp"

namespace driftlock::cli {

// Replaces this process, or exits as a shell would.
[[noreturn]] void execute(std::vector<std::string> words);

class PrivateNode {
 public:
  using Variables = std::vector<std::pair<std::string, std::string>>;

  // If `folder` is empty, the node gets a temporary folder, a free port, and no page. Otherwise its
  // key and its state stay in that folder, and its sessions are encrypted.
  explicit PrivateNode(std::filesystem::path folder)
      : is_temporary_(folder.empty()), folder_(std::move(folder)) {}
  PrivateNode(const PrivateNode&) = delete;
  PrivateNode& operator=(const PrivateNode&) = delete;
  ~PrivateNode();

  // `options`: SECTION.KEY=VALUE.
  [[nodiscard]] Status start(const std::vector<std::string>& options);
  // For a node that drives a NIC. It keeps its log for log(), and gets time to clean up even if
  // this process is killed. End it with stop().
  [[nodiscard]] Status start_on_device(const std::vector<std::string>& options);
  [[nodiscard]] Status start_agent();
  // False if the node has failed, now or before.
  [[nodiscard]] bool stop();
  [[nodiscard]] std::string log() const;
  // False once the node has ended by itself.
  [[nodiscard]] bool runs();

  // They lead clients here, and hide the host's own service from them.
  [[nodiscard]] Variables variables() const;
  [[nodiscard]] const std::filesystem::path& folder() const { return folder_; }
  // A field of the node's "ready" line, such as "address".
  [[nodiscard]] std::string told(const std::string& field) const;
  [[nodiscard]] Status write_file(const std::string& name, const std::string& text) const;

 private:
  struct Child {
    pid_t id = -1;
    Descriptor output;
    std::string first_line;  // empty: it has ended before
  };

  [[nodiscard]] Child spawn(std::vector<std::string> words) const;
  [[nodiscard]] Status make_folder();
  [[nodiscard]] std::vector<std::string> command_line(
      const std::vector<std::string>& options) const;

  const bool is_temporary_;
  std::filesystem::path folder_;
  bool drives_device_ = false;
  Child node_;
  Child agent_;
};

}  // namespace driftlock::cli
