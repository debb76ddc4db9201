// A few Members with a coordinator and a network between them: one thread, virtual time, faults
// drawn from a seed. What the cluster promises is looked at after every step.
#pragma once

#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <random>
#include <vector>

#include "src/cluster/member/member.hpp"
#include "src/cluster/records/bytes.hpp"
#include "tests/support/memory_store.hpp"

namespace driftlock::test {

using namespace driftlock::cluster;

// The record as it is stored, with `name` in place of its name and the fields that follow that.
inline std::string with_stored_name(const NodeRecord& record, const std::string& name) {
  constexpr std::size_t kNameAt = 6;
  std::string bytes = encode(record);
  const std::size_t length = Reader(std::string_view(bytes).substr(kNameAt)).text().size();
  return bytes.replace(kNameAt, 2 + length, Writer().text(name).take());
}

class ClusterWorld {
 public:
  struct Node {
    std::unique_ptr<Member> member;
    NodeRecord record;
    std::uint64_t home = 0;  // its state directory
    std::uint32_t epoch_seen = 0;
    std::uint64_t map_seen = 0;
    Nanoseconds disk_ns = kLongAgo;            // the horizon there
    Nanoseconds term_ns = 200 * kMillisecond;  // that its clients ask for
    Nanoseconds unknown_leases_ns = 0;         // not 0: it starts with an empty state directory
    bool running = true;                       // false: stopped or dead
    bool reaches_store = true;
    bool reaches_peers = true;
    bool uses_other_store = false;
    bool has_lost_clock = false;
    bool writes_old_records = false;
    Nanoseconds clock_error_ns = 0;  // within half_width
    Nanoseconds doubt_ns = 0;        // on top of every node's half width
    std::uint32_t incarnation = 0;
    std::uint64_t start = 0;  // no two members ever have the same
    std::optional<MoveOrder> moving;
    std::optional<std::size_t> gave_to;
    Nanoseconds gave_at_ns = 0;
  };
  struct SlotHistory {
    Nanoseconds horizon_ns = kLongAgo;  // of any owner but `last`
    std::uint64_t last = 0;             // start
    Nanoseconds last_horizon_ns = kLongAgo;
    std::uint32_t epoch = 0;
  };

  explicit ClusterWorld(std::size_t nodes, std::uint64_t seed = 1) : random_(seed) {
    options.ownership_ns = 100 * kMillisecond;
    options.renew_ns = 33 * kMillisecond;
    options.grace_ns = 2 * kSecond;
    options.term_default_ns = 200 * kMillisecond;
    options.rebalance_after_ns = 300 * kMillisecond;
    nodes_.resize(nodes);
    for (std::size_t i = 0; i < nodes; ++i) start(i);
  }

  void start(std::size_t index) {
    Node& node = nodes_[index];
    if (node.home == 0) node.home = index + 1;
    if (node.member) {
      node.epoch_seen = node.member->highest_epoch();
      node.map_seen = std::max(node.map_seen, node.member->map().version);
    }
    if (node.record.id == 0) node.record.id = static_cast<NodeId>(index + 1);
    node.record.peer_ipv4 = static_cast<std::uint32_t>(index);
    node.record.name = "machine " + std::to_string(index);
    node.start = ++starts_;
    node.moving.reset();
    node.gave_to.reset();
    node.record.incarnation = ++node.incarnation;
    node.record.horizon_tai_ns = node.member ? std::max(now_ns + kSecond, node.disk_ns) : kLongAgo;
    node.member = std::make_unique<Member>(
        options,
        Incarnation{node.record,
                    {node.home, node.start},
                    node.epoch_seen,
                    node.map_seen,
                    0,
                    node.unknown_leases_ns,
                    node.member ? node.member->tenure().quorum().voters() : Voters{},
                    {},
                    0,
                    node.unknown_leases_ns != 0,
                    false,
                    node.member ? node.member->service().number() : 0},
        [this, index] { return reading(nodes_[index]); }, [this] { return now_ns; });
    node.running = true;
  }

  // Its configuration was copied from another machine, node id and all, but not what it remembers.
  void start_as_copy(std::size_t index, NodeId id) {
    nodes_[index].record.id = id;
    start(index);
  }

  [[nodiscard]] MemoryStore save_store() const { return store_; }
  void set_other_store(const MemoryStore& store) { other_store_ = store; }
  // Requests that are under way are lost with the store that they were sent to.
  void put_back_store(const MemoryStore& before) {
    store_ = before;
    for (const Request& each : std::exchange(requests_, {})) {
      answers_.push_back({now_ns + some(100 * kMillisecond),
                          each.node,
                          each.incarnation,
                          {each.request.id, false, false, 0, {}, {}, "lost"}});
    }
  }

  [[nodiscard]] ClockReading reading(const Node& node) const {
    if (node.has_lost_clock) return {};
    ClockReading reading;
    reading.tai = Interval::around(now_ns + node.clock_error_ns, half_width_ns + node.doubt_ns);
    reading.state = ClockState::kSync;
    reading.estimate_ns = reading.tai.middle();
    return reading;
  }

  // False where `done` did not come true in time.
  bool run(
      Nanoseconds duration_ns, const std::function<bool()>& done = [] { return false; }) {
    for (const Nanoseconds end = now_ns + duration_ns; now_ns < end; now_ns += kMillisecond) {
      if (::testing::Test::HasFatalFailure()) return false;
      turn();
      if (done()) return true;
    }
    return false;
  }

  [[nodiscard]] bool serves(const Node& node, std::uint16_t slot) const {
    const MoveOrder* moving = node.member->moving();
    if (moving != nullptr &&
        std::find(moving->slots.begin(), moving->slots.end(), slot) != moving->slots.end()) {
      return false;  // answered "moving"
    }
    return node.running && node.member->map().slots[slot].owner.node == node.record.id &&
           reading(node).tai.latest < node.member->serve_until();
  }
  [[nodiscard]] std::uint32_t served(std::size_t index) const {
    std::uint32_t count = 0;
    for (std::uint16_t slot = 0; slot < kSlotCount; ++slot) count += serves(nodes_[index], slot);
    return count;
  }
  [[nodiscard]] std::uint32_t served_by_all() const {
    std::uint32_t count = 0;
    for (std::size_t i = 0; i < nodes_.size(); ++i) count += served(i);
    return count;
  }

  [[nodiscard]] std::string describe() const {
    std::string text;
    for (const Node& node : nodes_) {
      text += "\nnode " + std::to_string(node.record.id) + ": phase " +
              std::to_string(static_cast<int>(node.member->phase())) + ", " +
              std::to_string(node.member->map().count_of(node.record.id)) + " slots. " +
              node.member->trouble();
    }
    return text;
  }

  Node& node(std::size_t index) { return nodes_[index]; }
  Member& member(std::size_t index) { return *nodes_[index].member; }

  MemberOptions options;
  Nanoseconds now_ns = 1'700'000'000 * kSecond;
  Nanoseconds half_width_ns = kMillisecond;
  Nanoseconds store_delay_ns = 3 * kMillisecond;
  double store_fails = 0;  // of answers; the request may have been applied
  double peer_loss = 0;
  std::uint64_t messages_sent = 0;
  bool store_up = true;
  bool may_be_split = false;  // nothing is checked
  HandOver hand_over = HandOver::kWithLocks;

 private:
  struct Request {
    Nanoseconds at_ns;
    std::size_t node;
    std::uint32_t incarnation;
    CoordinatorRequest request;
    bool is_for_other;
  };
  struct Answer {
    Nanoseconds at_ns;
    std::size_t node;
    std::uint32_t incarnation;
    CoordinatorAnswer answer;
  };
  struct Message {
    Nanoseconds at_ns;
    std::size_t from;
    std::size_t to;
    PeerMessage message;
    PeerStamp stamp;
  };

  [[nodiscard]] PeerStamp stamp_of(const Node& node) const {
    const Interval time = reading(node).tai;
    return {node.record.id, node.start, time.earliest, time.latest - time.earliest};
  }
  bool chance(double probability) {
    return std::uniform_real_distribution<double>(0, 1)(random_) < probability;
  }
  Nanoseconds some(Nanoseconds about_ns) {
    return about_ns / 2 +
           static_cast<Nanoseconds>(random_() % static_cast<std::uint64_t>(about_ns));
  }

  void turn() {
    turn_store();
    deliver();
    for (std::size_t i = 0; i < nodes_.size(); ++i) turn_node(i);
    if (!may_be_split) check();
  }

  void turn_store() {
    std::vector<Request> later;
    for (Request& each : requests_) {
      if (each.at_ns > now_ns) {
        later.push_back(std::move(each));
        continue;
      }
      CoordinatorAnswer answer;
      answer.id = each.request.id;
      answer.trouble = "lost";
      const bool reached = store_up && nodes_[each.node].reaches_store;
      if (reached && !chance(store_fails / 2)) {
        answer = (each.is_for_other ? other_store_ : store_).apply(each.request);
        if (answer.succeeded && !each.request.puts.empty()) tell_watchers(each, answer);
        // Applied, and the answer is lost; or it fails now and is applied later all the same.
        if (chance(store_fails / 2)) answer = {each.request.id, false, false, 0, {}, {}, "lost"};
      } else if (reached && chance(0.5)) {
        later.push_back(
            {now_ns + some(200 * kMillisecond), each.node, 0, each.request, each.is_for_other});
      }
      answers_.push_back(
          {now_ns + (answer.reached ? some(store_delay_ns) : some(100 * kMillisecond)), each.node,
           each.incarnation, answer});
    }
    requests_ = std::move(later);
  }

  void tell_watchers(const Request& asked, const CoordinatorAnswer& answer) {
    CoordinatorAnswer seen;
    seen.reached = seen.succeeded = true;
    seen.revision = answer.revision;
    for (const KeyValue& put : asked.request.puts) {
      seen.read.push_back({put.key, put.value, answer.revision});
    }
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      if (!nodes_[i].reaches_store || nodes_[i].uses_other_store != asked.is_for_other) continue;
      answers_.push_back({now_ns + some(store_delay_ns), i, nodes_[i].incarnation, seen});
    }
  }

  // A stopped node's mail is set aside until the node runs again, so that no turn goes through it.
  template <typename Mail>
  void bring_back(std::map<std::size_t, std::vector<Mail>>& set_aside, std::vector<Mail>& all) {
    for (auto& [index, mail] : set_aside) {
      if (!nodes_[index].running) continue;
      all.insert(all.begin(), mail.begin(), mail.end());
      mail.clear();
    }
  }

  void deliver() {
    bring_back(answers_aside_, answers_);
    bring_back(messages_aside_, messages_);
    std::vector<Answer> later;
    for (Answer& each : answers_) {
      Node& node = nodes_[each.node];
      if (each.at_ns > now_ns || !node.running) {
        (node.running ? later : answers_aside_[each.node]).push_back(std::move(each));
      } else if (each.incarnation == node.incarnation) {
        node.member->answered(each.answer);
      }
    }
    answers_ = std::move(later);
    std::vector<Message> waiting;
    for (Message& each : messages_) {
      Node& node = nodes_[each.to];
      if (each.at_ns > now_ns || !node.running) {
        (node.running ? waiting : messages_aside_[each.to]).push_back(each);
      } else if (node.reaches_peers && nodes_[each.from].reaches_peers &&
                 each.message.to == node.record.id) {
        static_cast<void>(node.member->now());
        node.member->compare_clock(each.stamp);
        node.member->received(each.message);
        if (const auto news = node.member->promises().news_for(each.message))
          waiting.push_back({now_ns, each.to, each.from, *news, stamp_of(node)});
      }
    }
    messages_ = std::move(waiting);
  }

  void turn_node(std::size_t index) {
    Node& node = nodes_[index];
    if (!node.running) return;
    Member& member = *node.member;
    member.step(now_ns + node.term_ns);
    node.disk_ns =
        std::max({now_ns + kSecond, member.horizon(), member.tenure().vouching().horizon_wanted()});
    member.tenure().vouching().know_disk_horizon(node.disk_ns);
    CoordinatorRequest request;
    while (member.next_request(request)) {
      for (KeyValue& put : request.puts) {
        Result<NodeRecord> record = decode_node_record(node.writes_old_records ? put.value : "");
        if (!record.ok()) continue;
        record->tokens_end = 0;
        put.value = encode(record.value());
      }
      requests_.push_back(
          {now_ns + some(store_delay_ns), index, node.incarnation, request, node.uses_other_store});
    }
    PeerMessage message;
    while (member.next_message(message)) {
      const auto address = member.promises().address_of(message.to);
      ++messages_sent;
      if (!address || chance(peer_loss)) continue;
      if (address->ipv4 >= nodes_.size()) continue;  // a node of another service
      messages_.push_back(
          {now_ns + some(kMillisecond), index, address->ipv4, message, stamp_of(node)});
    }
    MoveOrder order;
    // As HolderSender has it: not before the last one serves what it took over, or is given up.
    const bool settled = !node.gave_to || now_ns - node.gave_at_ns > 150 * kMillisecond ||
                         nodes_[*node.gave_to].member->map().version >= member.map().version;
    if (settled && member.giver().next_move(order)) node.moving = order;
    if (node.moving) give_holders(node);
  }

  // As HolderReceiver has it: not before the taker has seen the map of the hand-over before.
  void give_holders(Node& node) {
    const MoveOrder& order = *node.moving;
    const std::size_t at = node.member->peers().at(order.to.node).record.peer_ipv4;
    Node& taker = nodes_[at];
    const bool takes = hand_over == HandOver::kWithLocks && taker.running;
    if (takes && taker.member->map().version < node.member->map().version) return;
    SlotSet slots;
    for (const std::uint16_t slot : order.slots) slots.set(slot);
    if (!node.member->giver().freeze(order.id)) return node.moving.reset();
    if (takes) taker.member->view().know_holders(slots);
    node.member->giver().transferred(order.id, takes ? hand_over : HandOver::kByReclaim);
    node.gave_to = takes ? std::optional(at) : std::nullopt;
    node.gave_at_ns = now_ns;
    node.moving.reset();
  }

  void check() {
    for (std::uint16_t slot = 0; slot < kSlotCount; slot += 31) {
      SlotHistory& history = history_[slot];
      std::size_t owners = 0;
      for (const Node& node : nodes_) {
        if (!serves(node, slot)) continue;
        ++owners;
        const SlotEntry& entry = node.member->map().slots[slot];
        const auto owner = epochs_.try_emplace(entry.epoch, node.start).first;
        ASSERT_EQ(owner->second, node.start) << "epoch " << entry.epoch << " has two owners";
        if (history.last != node.start || history.epoch != entry.epoch) {
          ASSERT_GT(entry.epoch, history.epoch);
          history.horizon_ns = std::max(history.horizon_ns, history.last_horizon_ns);
          history.last = node.start;
          history.epoch = entry.epoch;
          history.last_horizon_ns = kLongAgo;
        }
        history.last_horizon_ns = std::max(history.last_horizon_ns, node.member->horizon());
        // Nothing fresh before then: by the map, or because it is past.
        ASSERT_GE(std::max(entry.leases_until_tai_ns, now_ns), history.horizon_ns)
            << "slot " << slot << " at node " << node.record.id << " epoch " << entry.epoch;
      }
      ASSERT_LE(owners, 1U) << "slot " << slot;
    }
  }

  std::mt19937_64 random_;
  std::uint64_t starts_ = 0;
  MemoryStore store_;
  MemoryStore other_store_;
  std::vector<Node> nodes_;
  std::vector<Request> requests_;
  std::vector<Answer> answers_;
  std::vector<Message> messages_;
  std::map<std::size_t, std::vector<Answer>> answers_aside_;  // by node
  std::map<std::size_t, std::vector<Message>> messages_aside_;
  std::array<SlotHistory, kSlotCount> history_;
  std::map<std::uint32_t, std::uint64_t> epochs_;  // whose each was: start
};

}  // namespace driftlock::test
