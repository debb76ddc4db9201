// The cluster's shared settings, what they make of a node's files, and the rotation of its key.
#include <gtest/gtest.h>
#include <sodium.h>

#include <filesystem>
#include <list>
#include <random>

#include "hw/client/key_file.hpp"
#include "src/node/settings/cluster_keyring.hpp"
#include "src/node/settings/tenants.hpp"
#include "src/node/state/state_file.hpp"

namespace driftlock::test {
namespace shared_settings_test {

SecretKey key_number(std::uint64_t number) {
  return {{number, 2, 3, 4}};
}

SharedSettings settings_of(const SharedSettings::Changes& changes) {
  SharedSettings settings;
  settings.change(changes, 1);
  return settings;
}

TEST(SharedSettings, CopiesAgreeWhateverTheOrderOfMerges) {
  for (std::uint32_t seed = 0; seed < 200; ++seed) {
    std::mt19937 random(seed);
    std::vector<SharedSettings> copies(4);
    for (int step = 0; step < 40; ++step) {
      SharedSettings& copy = copies[random() % copies.size()];
      const std::string name = std::to_string(random() % 3);
      const std::string value = std::to_string(random() % 5);
      const SharedSettings before = copy;
      copy.change({{name, value}}, random() % 10);  // the clocks disagree
      copy.merge(before);
      ASSERT_EQ(copy.entries().at(name).value, value) << "an old copy undoes nothing";
      copies[random() % copies.size()].merge(copy);
    }
    SharedSettings forwards;
    SharedSettings backwards;
    for (std::size_t i = 0; i < copies.size(); ++i) {
      forwards.merge(copies[i]);
      backwards.merge(copies[copies.size() - 1 - i]);
    }
    ASSERT_EQ(forwards, backwards) << seed;
  }
}

TEST(SharedSettings, SealedTheyShowNothingAndOpenOnlyUnchanged) {
  ASSERT_GE(sodium_init(), 0);
  const SharedSettings settings = settings_of({{"key/7/secret", "not for etcd"}});
  std::string sealed = settings.seal(key_number(1));
  EXPECT_EQ(sealed.find("secret"), std::string::npos);
  EXPECT_EQ(SharedSettings::unseal(sealed, {key_number(2), key_number(1)}).value(), settings);
  EXPECT_FALSE(SharedSettings::unseal(sealed, {key_number(2)}).ok());
  for (char& byte : sealed) {
    byte ^= 1;
    EXPECT_FALSE(SharedSettings::unseal(sealed, {key_number(1)}).ok());
    byte ^= 1;
  }
}

TEST(SharedSettings, FilesOfFormat1Open) {
  const auto settings = SharedSettings::decode(
      R"({"format":1,"settings":{"key/5/revoked":[3,"yes"],"namespace/7/name":[4,"billing"]}})");
  const Tenants tenants =
      Tenants::resolve(default_options(), {{5, "old", key_number(5)}}, settings.value());
  EXPECT_TRUE(tenants.accepted_keys().empty());
  EXPECT_EQ(tenants.find_namespace("billing"), 7);
  const std::string digits = format_key(key_number(9));
  const auto rotated = RotatedKeys::decode(R"({"format":1,"replaces":8,"serial":65537,"newest":")" +
                                           digits + R"(","keys":[")" + digits + R"("]})");
  EXPECT_EQ(rotated.value().keys, std::vector{key_number(9)});
}

TEST(Tenants, ASettingReplacesOnlyItsOwnFieldOfTheFiles) {
  Options options = default_options();
  options.namespaces.rules = "7: policy=fence, locks_max=5; 8: locks_max=6";
  ClientKey of_file{1, "app", key_number(1)};
  ASSERT_TRUE(set_right(of_file, "write", "7").ok() && set_right(of_file, "read", "8").ok());
  const Tenants tenants = Tenants::resolve(options, {of_file},
                                           settings_of({{"key/1/write", "9-11"},
                                                        {"namespace/7/locks_max", "50"},
                                                        {"namespace/8/locks_max", ""}}));
  EXPECT_EQ(rights_of(tenants.keys.at(1).client), (KeyRights{{"read", "8"}, {"write", "9-11"}}));
  EXPECT_EQ(tenants.rules, (RuleTable{{7, {{"locks_max", "50"}, {"policy", "fence"}}},
                                      {8, {{"locks_max", "6"}}}}));
}

TEST(Tenants, SettingsThatAreNotValidOpenNothing) {
  SharedSettings::Changes changes{{"key/2/secret", format_key(key_number(2))},
                                  {"key/2/write", "seven"},
                                  {"key/3/name", "without a secret"},
                                  {"namespace/0/revoke", "silent"}};
  for (std::uint16_t id = 1; id < 300; ++id) changes[namespace_setting(id, "locks_max")] = "1";
  const Options options = default_options();
  const Tenants tenants = Tenants::resolve(options, {}, settings_of(changes));
  ASSERT_EQ(tenants.keys.size(), 1U);
  EXPECT_FALSE(tenants.keys.at(2).client.access.allow_somewhere(Access::kWatch));
  EXPECT_FALSE(tenants.rules.contains(0));
  EXPECT_EQ(tenants.namespace_options(options).size(), NamespaceTable::kConfiguredMax);
}

class KeyRotation : public ::testing::Test {
 protected:
  struct TestNode {
    Options options = default_options();
    std::optional<ClusterKeyring> keys;

    void start() {
      keys.emplace(options, [](const auto&, const auto&) {});
      ASSERT_TRUE(keys->load().ok());
    }
  };

  void SetUp() override {
    ASSERT_GE(sodium_init(), 0);
    ASSERT_NE(mkdtemp(folder_.data()), nullptr);
    write_key_file(format_key(key_number(0)));
  }
  void TearDown() override { std::filesystem::remove_all(folder_); }
  void write_key_file(const std::string& text) {
    ASSERT_TRUE(replace_secret_file(folder_, "cluster.key", text).ok());
  }
  TestNode& add_node() {
    TestNode& node = nodes_.emplace_back();
    node.options.cluster.key_file = folder_ + "/cluster.key";
    node.options.node.state_directory = folder_ + "/" + std::to_string(++started_);
    std::filesystem::create_directory(node.options.node.state_directory);
    node.start();
    return node;
  }
  [[nodiscard]] bool all_accept_all() const {
    return std::ranges::all_of(nodes_, [this](const TestNode& sender) {
      const SecretKey key = sender.keys->in_use().front().between_nodes;
      const SecretKey ticket = sender.keys->for_tickets().front().ticket_key;
      return std::ranges::all_of(nodes_, [&](const TestNode& receiver) {
        return std::ranges::count(keys_between_nodes(receiver.keys->in_use()), key) != 0 &&
               std::ranges::count(receiver.keys->for_tickets(), ticket, &ClusterKeys::ticket_key) !=
                   0;
      });
    });
  }

  std::string folder_ = "/dev/shm/rotation-XXXXXX";
  std::list<TestNode> nodes_;
  int started_ = 0;
};

// Each rotation takes three steps at each of three nodes, and stops at the first refusal.
TEST_F(KeyRotation, TwoAtOnceNeverPartTheNodes) {
  using Stage = ClusterKeyring::Stage;
  for (std::uint32_t seed = 0; seed < 300; ++seed) {
    std::mt19937 random(seed);
    nodes_.clear();
    const std::array nodes{&add_node(), &add_node(), &add_node()};
    std::array<std::size_t, 2> steps{};
    while (steps[0] < 9 || steps[1] < 9) {
      const std::size_t which = random() % 2;
      std::size_t& step = steps[which];
      if (step == 9) continue;
      TestNode& node = *nodes[(step + which) % 3];
      if (random() % 8 == 0) node.start();
      const driftlock::Status taken =
          step < 3 ? node.keys->accept(which + 1, key_number(which + 1))
                   : node.keys->advance(which + 1, step < 6 ? Stage::kSigns : Stage::kHasNoOther);
      step = taken.ok() ? step + 1 : 9;
      ASSERT_TRUE(all_accept_all()) << seed;
    }
    for (const TestNode& node : nodes_) {
      ASSERT_EQ(node.keys->in_use().size(), 1U) << seed;
      ASSERT_EQ(node.keys->progress().newest, key_number(2)) << seed;
    }
  }
}

TEST_F(KeyRotation, TicketsOfADirectoryOfFormat9StayUnderTheKeyFile) {
  TestNode& node = add_node();
  const ClusterKeys first = node.keys->in_use().front();
  const std::string key = '"' + format_key(key_number(1)) + '"';
  const std::string file = R"({"format":1,"serial":65537,"newest":)" + key + R"(,"keys":[)" + key +
                           R"(],"replaces":)" + std::to_string(fingerprint(key_number(0))) + "}";
  ASSERT_TRUE(replace_secret_file(node.options.node.state_directory, "cluster-keys", file).ok());
  node.start();
  EXPECT_NE(node.keys->in_use().front().between_nodes, first.between_nodes);
  ASSERT_EQ(node.keys->for_tickets().size(), 1U);
  EXPECT_EQ(node.keys->for_tickets().front().ticket_key, first.ticket_key);
}

TEST_F(KeyRotation, ReplacesEveryKeyUntilTheKeyFileChanges) {
  TestNode& node = add_node();
  const ClusterKeys first = node.keys->in_use().front();
  const Result<std::string> box = ClusterKeyring::seal_for(node.keys->public_key(), key_number(1));
  EXPECT_FALSE(add_node().keys->unseal(box.value()).ok());
  ASSERT_TRUE(node.keys->accept(1, node.keys->unseal(box.value()).value()).ok());
  ASSERT_TRUE(node.keys->advance(1, ClusterKeyring::Stage::kHasNoOther, 9).ok());
  const ClusterKeys rotated = node.keys->in_use().front();
  EXPECT_NE(rotated.between_nodes, first.between_nodes);
  EXPECT_NE(rotated.gossip, first.gossip);
  node.start();
  EXPECT_EQ(node.keys->progress().old_epoch, 9U);
  EXPECT_EQ(node.keys->for_tickets().at(1).ticket_key, first.ticket_key);
  ASSERT_TRUE(node.keys->forget_old_tickets(1).ok());
  node.start();
  ASSERT_EQ(node.keys->for_tickets().size(), 1U);
  EXPECT_NE(node.keys->for_tickets().front().ticket_key, first.ticket_key);

  write_key_file(format_key(key_number(7)) + "\n" + format_key(key_number(0)));
  node.start();
  EXPECT_EQ(node.keys->in_use().at(1).between_nodes, rotated.between_nodes);
  EXPECT_FALSE(node.keys->accept(2, key_number(2)).ok());
  write_key_file(format_key(key_number(7)));
  node.start();
  ASSERT_EQ(node.keys->in_use().size(), 1U);
  EXPECT_NE(node.keys->in_use().front().ticket_key, first.ticket_key);
}

}  // namespace shared_settings_test
}  // namespace driftlock::test
