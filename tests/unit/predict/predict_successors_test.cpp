// Which waiters the predictor accepts as successors of a failing holder.
#include <gtest/gtest.h>

#include "src/predict/predictor.hpp"

namespace driftlock::test::predict_successors_test {

TEST(Successors, AWaiterOnTheSameFullDiskIsNone) {
  Predictor predictor({}, {});
  std::array<ClientSample, 4>
      samples;  // the holder; waiters on its disk, elsewhere, for another lock
  for (int at = 1; at < 100; ++at) {
    for (std::size_t i = 0; i < samples.size(); ++i) {
      samples[i].session_id = i + 1;
      samples[i].at_ns = at * kSecond;
      RunSigns& run = samples[i].run;
      run.lock = run.usage.kernel.process = i == 3 ? 2 : 1;
      run.holds = i == 0 ? 1 : 0;
      run.usage.kernel.set_age(at);
      run.usage.kernel[Resource::kDisk] = {static_cast<float>(i == 2 ? 30 : at),
                                           i == 0 ? 100.0F : -100.0F};
    }
    predictor.judge(samples);
  }
  for (std::size_t i = 0; i < samples.size(); ++i) {
    EXPECT_EQ(predictor.scores()[i].is_failing, i == 0);
    EXPECT_EQ(predictor.scores()[i].is_no_successor, i == 1);
  }
}

// Candidates under `lead`. Each waits again in a new session after its step-down.
class Election {
 public:
  void add(char name, bool is_sick) { queue_.push_back({name, is_sick, ++sessions_}); }

  // Returns the leaders, in their order.
  std::string pass(int seconds) {
    std::string leaders(1, queue_.front().name);
    for (int second = 0; second < seconds; ++second) {
      now_ns_ += kSecond;
      std::vector<ClientSample> samples;
      samples.reserve(queue_.size());
      for (Candidate& each : queue_) samples.push_back(sample_of(each, samples.empty()));
      predictor_.judge(samples);
      std::size_t next = 1;
      while (next < queue_.size() && predictor_.scores()[next].is_no_successor) ++next;
      if (!predictor_.scores().front().is_failing || next == queue_.size()) continue;
      const Candidate former = std::exchange(queue_.front(), queue_[next]);
      predictor_.note_step_down(former.session << 32U);
      queue_.erase(queue_.begin() + static_cast<std::ptrdiff_t>(next));
      queue_.front().age_s = 0;
      add(former.name, former.is_sick);
      leaders += queue_.front().name;
    }
    return leaders;
  }

 private:
  struct Candidate {
    char name = 0;
    bool is_sick = false;
    std::uint64_t session = 0;
    int age_s = 0;
  };

  ClientSample sample_of(Candidate& candidate, bool leads) const {
    ClientSample sample;
    sample.session_id = sample.run.client_life = candidate.session << 32U;
    sample.at_ns = now_ns_;
    sample.host.state = HostSigns::kRuns;
    if (++candidate.age_s < 3 && !leads) return sample;  // its agent has not reported yet
    sample.run.lock = 1;
    sample.run.holds = leads ? 1 : 0;
    sample.run.usage.kernel.process = leads ? 2 : 1;
    sample.run.usage.kernel.set_age(candidate.age_s);
    Amount& memory = sample.run.usage.kernel[Resource::kMemory];
    memory = {3e5F, 1e6F};
    if (leads && candidate.is_sick && candidate.age_s >= 3) memory.set_refused();
    return sample;
  }

  Predictor predictor_{{}, {}};
  std::vector<Candidate> queue_;  // the leader first
  std::uint64_t sessions_ = 0;
  Nanoseconds now_ns_ = 0;
};

TEST(Successors, IfRunsFailAtOnceEachCandidateIsTriedOnce) {
  Election election;
  for (const char name : {'a', 'b', 'c'}) election.add(name, true);
  EXPECT_EQ(election.pass(600), "abc");
  election.add('d', true);
  election.add('e', false);
  EXPECT_EQ(election.pass(600), "cde");
}

}  // namespace driftlock::test::predict_successors_test
