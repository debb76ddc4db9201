#include "hw/client/key_file.hpp"

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

namespace driftlock {
namespace key_file_test {

class SharedKeyFile : public testing::Test {
 protected:
  ~SharedKeyFile() override { std::filesystem::remove(path_); }

  void write(const std::string& text, mode_t mode = 0600) {
    std::ofstream(path_) << text;
    chmod(path_.c_str(), mode);
  }

  const std::string path_ = testing::TempDir() + "driftlock-key-" + std::to_string(getpid());
  const std::string digits_ = std::string(62, '5') + "aF";
  const std::string client_ = "[[client]]\nid = 1\nname = \"n\"\nkey = \"" + digits_ + "\"\n";
};

TEST_F(SharedKeyFile, NestingIsLimitedButDotsInStringsAndCommentsAreNot) {
  const std::string dots(100, '.');
  write(client_ + "# it's " + dots + "\n[[client]]\nid = 2\nname = '" + dots.substr(70) +
        "'\nkey = '" + std::string(64, '7') + "'\n");
  EXPECT_TRUE(load_key_file(path_).ok());
  std::string key = "a";
  for (int i = 0; i < 50'000; ++i) key += i % 2 == 0 ? ".a" : R"( . "=\"")";
  for (const std::string& deep :
       {key + " = 1", "[" + key + "]", "a = {b = '''x'''', c = \"\", " + key + " = 1}",
        "a = " + std::string(17, '[')}) {
    write("\n" + deep);
    EXPECT_EQ(load_key_file(path_).error().message,
              path_ + ":2: is nested beyond the limit of 16 levels");
  }
}

// One file is what cluster.key_file and gossip.key_file name by default; they used to want it in
// two formats.
TEST_F(SharedKeyFile, SharedKeyIsDigitsOrAKeyFile) {
  for (const std::string& text : {digits_ + "\n", digits_, "\xEF\xBB\xBF" + digits_ + "\r\n",
                                  client_, "# made by keygen\n" + client_}) {
    write(text);
    const auto keys = load_shared_keys(path_);
    ASSERT_TRUE(keys.ok()) << text << keys.error().message;
    ASSERT_EQ(keys->size(), 1U);
    EXPECT_EQ(format_key(keys->front()), std::string(62, '5') + "af");
  }
}

TEST_F(SharedKeyFile, WhileItIsChangedThereAreTheFormerOrTheNextOnesToo) {
  std::string second = client_;
  second.replace(second.find("id = 1"), 6, "id = 2");
  const std::string next(64, '7');
  write(next + "\n" + digits_ + "\n");
  const auto keys = load_shared_keys(path_);
  ASSERT_TRUE(keys.ok() && keys->size() == 2);
  EXPECT_EQ(format_key(keys->front()), next);
  write(client_ + second);
  EXPECT_TRUE(load_shared_keys(path_).ok());
}

TEST_F(SharedKeyFile, SharedKeysAreFewAndSecret) {
  const std::string line = digits_ + "\n";
  for (const std::string& text :
       {std::string(), std::string("5a\n"), line + "5a\n", line + line + line + line}) {
    write(text);
    const auto keys = load_shared_keys(path_);
    ASSERT_FALSE(keys.ok()) << text;
    EXPECT_NE(keys.error().message.find("must have one key"), std::string::npos);
  }
  write(digits_, 0644);
  EXPECT_NE(load_shared_keys(path_).error().message.find("chmod 600"), std::string::npos);
  write(digits_, 0640);
  EXPECT_EQ(load_shared_keys(path_).ok(), getuid() == 0) << "root's alone may be its group's, too";
  write(digits_, 0660);
  EXPECT_FALSE(load_shared_keys(path_).ok());
  std::filesystem::remove(path_);
  EXPECT_FALSE(load_shared_keys(path_).ok());
}

class KeyFile : public ::testing::Test {
 protected:
  ~KeyFile() override { std::filesystem::remove(path_); }

  Result<std::vector<ClientKey>> load(const std::string& settings) const {
    std::ofstream(path_) << "[[client]]\nid = 7\nkey = \"" << std::string(64, 'a') << "\"\n"
                         << settings;
    chmod(path_.c_str(), S_IRUSR | S_IWUSR);
    return load_key_file(path_);
  }
  // What is wrong with it, without whose it is.
  std::string trouble(const std::string& settings) const {
    const auto keys = load(settings);
    if (keys.ok()) return "nothing";
    const std::string who = path_ + ": client 7: ";
    return keys.error().message.substr(keys.error().message.rfind(who, 0) == 0 ? who.size() : 0);
  }

  const std::string path_ = ::testing::TempDir() + "driftlock-keys-" + std::to_string(getpid());
};

TEST_F(KeyFile, WithoutRulesAClientMayLockEverywhere) {
  const auto keys = load("");
  ASSERT_TRUE(keys.ok());
  EXPECT_FALSE(keys->front().access.restricted());
  EXPECT_TRUE(keys->front().access.allow(0xFFFF, Access::kWrite));
}

TEST_F(KeyFile, RulesNameNamespacesAndRanges) {
  const auto keys = load("write = \"7, 100-199\"\nread = \"0-9\"\n");
  ASSERT_TRUE(keys.ok()) << keys.error().message;
  const AccessRules& access = keys->front().access;
  for (const int written : {7, 100, 199}) {
    EXPECT_TRUE(access.allow(static_cast<std::uint16_t>(written), Access::kWrite)) << written;
  }
  for (const int only_read : {0, 6, 9}) {
    EXPECT_TRUE(access.allow(static_cast<std::uint16_t>(only_read), Access::kRead)) << only_read;
    EXPECT_FALSE(access.allow(static_cast<std::uint16_t>(only_read), Access::kWrite)) << only_read;
  }
  for (const int closed : {10, 99, 200, 0xFFFF}) {
    EXPECT_FALSE(access.allow(static_cast<std::uint16_t>(closed), Access::kRead)) << closed;
  }
}

TEST_F(KeyFile, AnEmptyRuleClosesAll) {
  const auto keys = load("write = \"\"\n");
  ASSERT_TRUE(keys.ok());
  EXPECT_FALSE(keys->front().access.allow(0, Access::kRead));
}

TEST_F(SharedKeyFile, EncryptMayBeRepeatedButNotContradicted) {
  const std::string entry = client_ + "encrypt = true\nlocks_max = 7\n";
  write(entry + " encrypt=true  # again\r\n[[client]]\nid = 2\nkey = '" + digits_ +
        "'\nencrypt = true");
  const auto keys = load_key_file(path_);
  ASSERT_TRUE(keys.ok()) << keys.error().message;
  EXPECT_EQ(std::ranges::count(keys.value(), true, &ClientKey::encrypt), 2);
  write(entry + "encrypt = false\n");
  EXPECT_TRUE(load_key_file(path_).error().message.starts_with(path_ + ":7: "));
}

TEST_F(SharedKeyFile, ARestrictionAboveTheClientsIsRefused) {
  write("encrypt = true\n" + client_);
  EXPECT_EQ(load_key_file(path_).error().message, path_ + ": encrypt belongs below a [[client]]");
  write("write = '7'\n" + client_);
  EXPECT_EQ(load_key_file(path_).error().message, path_ + ": write belongs below a [[client]]");
  write("title = 'billing'\n[watch]\nencrypt = true\n" + client_);  // a program's own settings
  EXPECT_TRUE(load_key_file(path_).ok());
}

TEST_F(KeyFile, QuotasAreWholeNumbers) {
  const auto keys = load("locks_max = 7\nacquires_per_second_max = 100\n");
  ASSERT_TRUE(keys.ok());
  EXPECT_EQ(keys->front().quotas, (ClientQuotas{0, 7, 100}));
  EXPECT_FALSE(keys->front().access.restricted());
  const std::string allowed = ": not a whole number from 0 (no limit) to 1000000000";
  EXPECT_EQ(trouble("sessions_max = -1\n"), "sessions_max" + allowed);
  EXPECT_EQ(trouble("locks_max = 1.5\n"), "locks_max" + allowed);
}

TEST_F(KeyFile, ARuleThatCannotBeReadIsRefused) {
  const std::string allowed = " is no list of namespaces such as \"7, 100-199\" or \"*\"";
  for (const std::string bad : {"7-", "9-7", "65536", "a", "1,,2", "-", "7 8"}) {
    EXPECT_EQ(trouble("read = \"" + bad + "\"\n"), "read: \"" + bad + "\"" + allowed);
  }
  EXPECT_EQ(trouble("write = 7\n"), "write: what it says" + allowed);
  EXPECT_EQ(trouble("writes = \"7\"\n"), "writes: no such setting")
      << "what was to be closed would be open";
}

}  // namespace key_file_test
}  // namespace driftlock
