// MoveStage: how far a hand-over of slots to another node has come, and what may follow: one table,
// asked by Moves. Plain values.
//
// Invariant: once a swap of the map has been asked for it may be applied at any time, so from
// kAsked on only a newer map leads to a stage in which the slots are served again.
#pragma once

#include <cstdint>
#include <optional>

namespace driftlock::cluster {

enum class MoveStage : std::uint8_t {
  kNone,       // nothing moves
  kChosen,     // the slots and their receiver are chosen
  kOffered,    // it is being prepared; the slots are served
  kStopped,    // the slots are frozen, and their holders go to the next owner
  kGiven,      // the holders are there, or left to reclaim: the map is to be swapped
  kAsked,      // a swap was asked for, and may be applied
  kCalledOff,  // the next owner has gone: a newer map is asked for in which nothing moves
};

enum class MoveEvent : std::uint8_t {
  kOffer,
  kStop,
  kGive,
  kAsk,
  kGiveUp,
  kNewerMap,  // a newer map leaves the slots with this node
};

struct MoveStep {
  MoveStage from;
  MoveEvent event;
  MoveStage to;
};

inline constexpr MoveStep kMoveSteps[] = {
    {MoveStage::kChosen, MoveEvent::kOffer, MoveStage::kOffered},
    {MoveStage::kChosen, MoveEvent::kGiveUp, MoveStage::kNone},
    {MoveStage::kChosen, MoveEvent::kNewerMap, MoveStage::kChosen},
    {MoveStage::kOffered, MoveEvent::kStop, MoveStage::kStopped},
    {MoveStage::kOffered, MoveEvent::kGiveUp, MoveStage::kNone},
    {MoveStage::kOffered, MoveEvent::kNewerMap, MoveStage::kOffered},
    {MoveStage::kStopped, MoveEvent::kGive, MoveStage::kGiven},
    {MoveStage::kStopped, MoveEvent::kGiveUp, MoveStage::kNone},
    {MoveStage::kStopped, MoveEvent::kNewerMap, MoveStage::kStopped},
    {MoveStage::kGiven, MoveEvent::kAsk, MoveStage::kAsked},
    {MoveStage::kGiven, MoveEvent::kGiveUp, MoveStage::kNone},
    {MoveStage::kGiven, MoveEvent::kNewerMap, MoveStage::kGiven},
    {MoveStage::kAsked, MoveEvent::kAsk, MoveStage::kAsked},
    {MoveStage::kAsked, MoveEvent::kGiveUp, MoveStage::kCalledOff},
    {MoveStage::kAsked, MoveEvent::kNewerMap, MoveStage::kGiven},
    {MoveStage::kCalledOff, MoveEvent::kGiveUp, MoveStage::kCalledOff},
    {MoveStage::kCalledOff, MoveEvent::kNewerMap, MoveStage::kNone},
};

// Nothing if that cannot happen in this stage.
[[nodiscard]] constexpr std::optional<MoveStage> after(MoveStage stage, MoveEvent event) {
  for (const MoveStep& step : kMoveSteps) {
    if (step.from == stage && step.event == event) return step.to;
  }
  return std::nullopt;
}

[[nodiscard]] constexpr bool stands_still(MoveStage stage) {
  return stage >= MoveStage::kStopped;
}

}  // namespace driftlock::cluster
