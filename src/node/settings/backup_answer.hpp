// Gathers a Backup from this node, the other nodes and etcd. Invariant: if keys or kept locks may
// be missing, the answer is an error.
#pragma once

#include "src/answers/tenants.hpp"
#include "src/node/node_view.hpp"

namespace driftlock {

struct BackupPart {
  std::string sealed{};      // the node's configuration
  bool brings_kept = false;  // it has kept locks that etcd lacks

  void fields(auto& f) {
    f("sealed", sealed);
    f("brings_kept", brings_kept);
  }
};

struct BackupPartQuestion : admin::Question {
  static constexpr admin::QuestionRow kRow{"backup", ""};
  using Answer = BackupPart;
};

[[nodiscard]] Result<admin::BackupText> backup_answer(const NodeView& view);
[[nodiscard]] BackupPart backup_part(const NodeView& view);

}  // namespace driftlock
