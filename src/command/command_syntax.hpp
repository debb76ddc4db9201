// CommandSyntax: the words that one command accepts, and what it does with them. Each command
// declares both in its own file. Only command_syntax.cpp and main.cpp know the parser, whose header
// is slow to compile.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "src/command/report.hpp"
#include "src/command/settings.hpp"

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace driftlock::cli {

class CommandSyntax {
 public:
  using Action = std::function<int(const Settings& common, const Report& report)>;

  class Option {
   public:
    explicit Option(CLI::Option* option) : option_(option) {}
    Option required();
    Option one_of(const std::vector<std::string>& words);
    Option between(int least, int most);
    Option one_word_each();  // a repeatable option takes only the next word
    Option or_environment(const std::string& variable);
    // `translate` may replace the word. It returns what is wrong with the word, or nothing.
    Option translated(std::function<std::string(std::string&)> translate, const std::string& kind);

   private:
    CLI::Option* option_;
  };

  explicit CommandSyntax(CLI::App& app) : app_(app) {}

  CommandSyntax& command(const std::string& name, const std::string& help);
  void runs(Action action) { action_ = std::move(action); }
  // Like runs(), for a command with options. Bind them to the result. `Own` derives from Settings,
  // and gets the common settings before `action` is called.
  template <typename Own>
  Own& runs_with(int (*action)(const Own&, const Report&)) {
    const auto own = std::make_shared<Own>();
    runs([own, action](const Settings& common, const Report& report) {
      static_cast<Settings&>(*own) = common;
      return action(*own, report);
    });
    return *own;
  }

  // A name without a dash is a positional argument. command_syntax.cpp lists the types of `value`.
  template <typename T>
  Option option(const std::string& names, T& value, const std::string& help);
  Option callback(const std::string& names, const std::function<void(const std::string&)>& take,
                  const std::string& help);
  void duration(const std::string& names, Nanoseconds& value, const std::string& help);
  void flag(const std::string& names, bool& value, const std::string& help);
  void flag(const std::string& names, std::function<void()> take, const std::string& help);
  // A required positional argument that must be a valid name of a lock.
  void lock_name(std::string& value, const std::string& help);
  // Words that the shell's completion offers, besides the options and subcommands.
  void suggest(std::vector<std::string> words) { suggested_ = std::move(words); }

  // After parsing: runs the innermost command that was named.
  [[nodiscard]] int run(const Settings& common, const Report& report) const;
  // The words that may follow `words`, for the shell's completion.
  [[nodiscard]] std::vector<std::string> completions(const std::vector<std::string>& words) const;
  // This command and its subcommands with their options, in the markup of a man page.
  [[nodiscard]] std::string manual(const std::string& words) const;

 private:
  CLI::App& app_;
  std::map<std::string, std::unique_ptr<CommandSyntax>> commands_;
  Action action_;
  const std::string* lock_name_ = nullptr;
  std::vector<std::string> suggested_;
};

}  // namespace driftlock::cli
