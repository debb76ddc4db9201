// The rotation of the cluster's key, as steps between nodes. ClusterKeyring has its invariant.
#pragma once

#include "src/answers/cluster.hpp"
#include "src/node/node_view.hpp"

namespace driftlock {

// How far one node is.
struct RotationPart {
  std::uint64_t serial = 0;
  int stage = 0;
  std::uint32_t old_epoch = 0;
  int on_record = 0;  // the stage that the records of all nodes show
  std::string public_key{};

  void fields(auto& f) {
    f("serial", serial);
    f("stage", stage);
    f("old_epoch", old_epoch, admin::kMayLack);
    f("on_record", on_record);
    f("public_key", public_key);
  }
};

// Without a box or a stage it only asks.
struct RotationStep : admin::Question {
  static constexpr admin::QuestionRow kRow{"rotation", ""};
  using Answer = RotationPart;

  std::uint64_t serial = 0;
  std::optional<std::string> box{};  // the new key, sealed for the receiver
  std::optional<int> stage{};        // to be reached
  std::uint32_t epoch = 0;

  void fields(auto& f) {
    Question::fields(f);
    f("serial", serial);
    f("box", box);
    f("stage", stage);
    f("epoch", epoch);
  }
};

// Takes the next step that all nodes are ready for. Without a serial in the order it begins a
// rotation, or resumes an unfinished one. The operator's command repeats the order with the
// answer's serial until that says `done`.
[[nodiscard]] Result<admin::Rotation> rotate_key(const SettingsView& view,
                                                 const admin::RotateOrder& order);
[[nodiscard]] Result<RotationPart> follow_rotation(const SettingsView& view,
                                                   const RotationStep& step);

}  // namespace driftlock
