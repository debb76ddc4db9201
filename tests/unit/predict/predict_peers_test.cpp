// The forest and the SVM find the replica that differs from its peers, and say in what.
#include <gtest/gtest.h>

#include <functional>
#include <set>

#include "src/predict/predictor.hpp"

namespace driftlock::test::predict_peers_test {

// Changes the last replica's sample, at a second since the change began.
using Change = std::function<void(int second, ClientSample& sample)>;

class Replicas {
 public:
  Replicas(std::size_t count, std::uint64_t seed) : random_(seed) { start(count); }

  // Ends all replicas, and starts new ones of the same program.
  void start(std::size_t count) {
    samples_.assign(count, {});
    sizes_.clear();
    for (ClientSample& each : samples_) {
      each.session_id = each.run.client_life = ++started_;
      each.host.state = HostSigns::kRuns;
      each.run.usage.kernel.process = 1;
      sizes_.push_back(static_cast<float>(1.0 + 0.1 * random_.both_ways()));
    }
  }

  const ClientScore& pass(int seconds, const Change& change = {}) {
    for (int second = 1; second <= seconds; ++second) {
      now_ns_ += kSecond;
      for (std::size_t i = 0; i < samples_.size(); ++i) work(samples_[i], sizes_[i]);
      if (change) change(second, samples_.back());
      predictor_.judge(samples_);
      for (const ClientScore& each : predictor_.scores()) {
        if (each.difference) named_.insert(each.session_id);
        EXPECT_FALSE(each.is_failing);
      }
    }
    return predictor_.scores().back();
  }
  [[nodiscard]] std::size_t named() const { return named_.size(); }

 private:
  // A replica warms up in its first minute.
  void work(ClientSample& sample, float size) {
    ProcessUsage& usage = sample.run.usage.kernel;
    sample.at_ns = now_ns_;
    sample.operations = sample.datagrams = 4 + static_cast<std::uint32_t>(random_.below(8));
    sample.hold = 25.0F + 0.4F * static_cast<float>(random_.normal());
    usage.resident_bytes = size * 1e6F * static_cast<float>(40 + std::min(++usage.age_s, 60U));
    usage[Resource::kDescriptors] = {12, 1e6};
    usage.threads = 4;
    usage.processor_ms += 2 * sample.operations;
    usage.faults += static_cast<std::uint32_t>(random_.below(50));
  }

  Random random_;
  Predictor predictor_{{}, {}};
  std::vector<ClientSample> samples_;
  std::vector<float> sizes_;
  std::set<std::uint64_t> named_;
  std::uint64_t started_ = 0;
  Nanoseconds now_ns_ = 0;
};

void leak(int second, ClientSample& sample) {
  sample.run.usage.kernel.resident_bytes += 1e6F * static_cast<float>(second);
}

TEST(Replicas, BothModelsNameTheOddOneOfTenWithinMinutesAndNoOther) {
  const std::vector<std::pair<std::set<Trait>, Change>> faults{
      {{Trait::kMemory, Trait::kMemoryGrowth}, leak},
      {{Trait::kDescriptors, Trait::kDescriptorGrowth},
       [](int at, ClientSample& each) {
         each.run.usage.kernel[Resource::kDescriptors].used += static_cast<float>(at);
       }},
      {{Trait::kThreads},
       [](int at, ClientSample& each) { each.run.usage.kernel.threads += at / 5; }},
      {{Trait::kProcessor, Trait::kProcessorPerOperation},
       [](int, ClientSample& each) { each.run.usage.kernel.processor_ms += 150; }}};
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    for (const auto& [traits, fault] : faults) {
      Replicas fleet(10, seed);
      fleet.pass(90);
      const ClientScore& odd = fleet.pass(150, fault);
      const Difference found = odd.difference.value_or(Difference{});
      EXPECT_GE(std::min(found.by_forest, found.by_svm), 1.0F) << seed;
      EXPECT_TRUE(traits.contains(found.trait));
      EXPECT_EQ(odd.suspect, !traits.contains(Trait::kProcessor)) << "only a leak alerts";
      EXPECT_EQ(fleet.named(), 1);
    }
  }
}

TEST(Replicas, ALeakAmongThreeAlertsButABatchOrOneAllocationDoesNot) {
  const Change batch = [](int at, ClientSample& each) {
    leak(at, each);
    each.operations *= 10;
  };
  const Change allocates = [](int, ClientSample& each) { leak(300, each); };
  for (const auto& [change, alerts] :
       {std::pair(Change(leak), true), {batch, false}, {allocates, false}}) {
    Replicas fleet(3, 1);
    fleet.pass(90);
    EXPECT_EQ(fleet.pass(200, change).suspect, alerts);
    EXPECT_EQ(fleet.named(), 1);
  }
}

TEST(Replicas, ARunWithoutPeersIsComparedWithEarlierRunsAtTheSameAge) {
  Replicas one(1, 7);
  for (int run = 0; run < 8; ++run) {
    one.pass(400);
    one.start(1);
  }
  EXPECT_EQ(one.named(), 0) << "each warms up as the others did";
  EXPECT_TRUE(one.pass(200, leak).difference);
}

TEST(StreamingForest, CutsOffARowInAColumnThatWasConstant) {
  Random random(1);
  StreamingForest forest(2, 1);
  for (int i = 0; i < 1000; ++i) forest.learn(std::array{random.normal(), 0.0});
  EXPECT_LT(forest.score(std::array{0.0, 0.0}), 0.55);
  EXPECT_GT(forest.score(std::array{0.0, 10.0}), 0.8);
}

TEST(PeerModels, ADifferenceWithinTheSpreadIsNoFindingAmongEqualPeers) {
  PeerModels models(1);
  PeerBaseline baseline;
  baseline.spread.fill(0.3F);
  Random random(2);
  for (int step = 0; step < 200; ++step) {
    for (std::uint64_t run = 0; run < 8; ++run) {
      Traits traits{};
      traits[0] = static_cast<float>(0.001 * random.uniform());
      static_cast<void>(models.judge(run, traits, baseline));
    }
    models.learn();
  }
  Traits traits{};
  traits[0] = 0.1F;
  EXPECT_EQ(models.judge(0, traits, baseline).value().by_forest, 0.0F);
  traits[0] = 3.0F;
  EXPECT_GT(models.judge(0, traits, baseline).value().by_forest, 0.0F);
}

}  // namespace driftlock::test::predict_peers_test
