// SimKeptStore: the daemon's thread for kept locks at a node that is alone, and its file. It runs
// the product's KeptFile. Writing takes a while, may fail, and may be cut off by a crash. One
// thread.
#pragma once

#include <optional>
#include <string>

#include "src/cluster/kept/kept_file.hpp"
#include "tests/sim/simulator/node_thread.hpp"

namespace driftlock::sim {

class SimKeptStore {
 public:
  SimKeptStore(Events& events, SimNode& node, Random random)
      : node_(node), random_(random), thread_(events, node, Random(random_.next(), 1)) {}

  [[nodiscard]] bool has_records() const { return !read().records.empty(); }

  void started() {
    const auto run = [this](EngineTask& task) {
      node_.follow_clock();
      while (!task.run(*node_.engine(), node_.read())) {
      }
      node_.wake();
    };
    const auto uptime = [this] {
      return cluster::Uptime{1, static_cast<Nanoseconds>(node_.time().ticks())};
    };
    file_.emplace(std::vector{cluster::EngineAccess{node_.engine(), nullptr, &no_duties_, run}},
                  read(), uptime, [this] { return node_.read(); });
    plan_turn();
  }

  void crashed() {
    thread_.begin_life();
    file_.reset();
    if (writing_) write(random_.chance(0.5));
  }

 private:
  [[nodiscard]] cluster::KeptContent read() const {
    return disk_.empty() ? cluster::KeptContent() : cluster::decode_kept_content(disk_).value();
  }

  void plan_turn() {
    thread_.after(random_.between(kMillisecond, 20 * kMillisecond), [this] {
      writing_ = file_->turn();
      if (!writing_) return plan_turn();
      thread_.after(random_.spread(100 * kMicrosecond, 300 * kMillisecond), [this] { finish(); });
    });
  }

  // An append that is not finished leaves half of its batch behind.
  void write(bool is_finished) {
    const cluster::KeptWrite what = *std::exchange(writing_, std::nullopt);
    if (what.is_whole() && !is_finished) return;
    disk_.resize(what.offset);
    disk_ += what.batch.substr(0, what.batch.size() / (is_finished ? 1 : 2));
    if (is_finished) disk_.replace(0, what.head.size(), what.head);
  }

  void finish() {
    const bool is_on_disk = random_.chance(0.95);
    write(is_on_disk);
    file_->written(is_on_disk);
    plan_turn();
  }

  SimNode& node_;
  Random random_;
  NodeThread thread_;
  std::unique_ptr<Duties> no_duties_;
  std::optional<cluster::KeptFile> file_;
  std::optional<cluster::KeptWrite> writing_;
  std::string disk_;
};

}  // namespace driftlock::sim
