#include "src/command/command_syntax.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdint>
#include <utility>

#include "src/client/blocking/client.hpp"

namespace driftlock::cli {
namespace {

std::string roff_line(const std::string& text) {
  std::string line = "\\&";  // so that a leading dot is no request
  for (const char letter : text) {
    if (letter == '-' || letter == '\\') line += '\\';
    line += letter == '\\' ? 'e' : letter;
    if (letter == '\n') line += ".br\n\\&";
  }
  return line + '\n';
}

// The words of one_of(), which the parser keeps as "TEXT:{a,b}".
std::vector<std::string> choices_of(const CLI::Option& option) {
  const std::string type = option.get_type_name();
  const std::size_t open = type.find('{');
  if (open == std::string::npos) return {};
  return CLI::detail::split(type.substr(open + 1, type.find('}') - open - 1), ',');
}

// The parser would read 010 as 8, and the libraries read it as 10.
std::string as_decimal(std::string& number) {
  CLI::detail::trim(number, " \t\r\n");
  if (!number.empty() && number.find_first_not_of("0123456789") == std::string::npos)
    number.erase(0, std::min(number.find_first_not_of('0'), number.size() - 1));
  return "";
}

}  // namespace

CommandSyntax::Option CommandSyntax::Option::required() {
  return Option(option_->required());
}

CommandSyntax::Option CommandSyntax::Option::one_of(const std::vector<std::string>& words) {
  return Option(option_->check(CLI::IsMember(words)));
}

CommandSyntax::Option CommandSyntax::Option::between(int least, int most) {
  return Option(option_->check(CLI::Range(least, most)));
}

CommandSyntax::Option CommandSyntax::Option::one_word_each() {
  return Option(option_->allow_extra_args(false));
}

CommandSyntax::Option CommandSyntax::Option::or_environment(const std::string& variable) {
  return Option(option_->envname(variable));
}

CommandSyntax::Option CommandSyntax::Option::translated(
    std::function<std::string(std::string&)> translate, const std::string& kind) {
  return Option(option_->transform(CLI::Validator(std::move(translate), kind)));
}

CommandSyntax& CommandSyntax::command(const std::string& name, const std::string& help) {
  return *(commands_[name] =
               std::make_unique<CommandSyntax>(*app_.add_subcommand(name, help)->fallthrough()));
}

template <typename T>
CommandSyntax::Option CommandSyntax::option(const std::string& names, T& value,
                                            const std::string& help) {
  Option added(app_.add_option(names, value, help));
  if constexpr (std::ranges::range<T>) return added;
  return added.translated(as_decimal, "");
}

template CommandSyntax::Option CommandSyntax::option(const std::string&, std::string&,
                                                     const std::string&);
template CommandSyntax::Option CommandSyntax::option(const std::string&, std::vector<std::string>&,
                                                     const std::string&);
template CommandSyntax::Option CommandSyntax::option(const std::string&, std::uint16_t&,
                                                     const std::string&);
template CommandSyntax::Option CommandSyntax::option(const std::string&, std::uint32_t&,
                                                     const std::string&);
template CommandSyntax::Option CommandSyntax::option(const std::string&, std::uint64_t&,
                                                     const std::string&);
template CommandSyntax::Option CommandSyntax::option(const std::string&, std::optional<int>&,
                                                     const std::string&);
template CommandSyntax::Option CommandSyntax::option(const std::string&,
                                                     std::optional<std::uint64_t>&,
                                                     const std::string&);

CommandSyntax::Option CommandSyntax::callback(const std::string& names,
                                              const std::function<void(const std::string&)>& take,
                                              const std::string& help) {
  return Option(app_.add_option_function<std::string>(names, take, help));
}

void CommandSyntax::duration(const std::string& names, Nanoseconds& value,
                             const std::string& help) {
  const auto take = [&value, name = names.substr(0, names.find(','))](const CLI::results_t& given) {
    const Result<Nanoseconds> parsed = parse_duration(given.front());
    if (!parsed.ok()) throw CLI::ValidationError(name, parsed.error().message);
    value = parsed.value();
    return true;
  };
  app_.add_option(names, CLI::callback_t(take), help)->type_name("TEXT");
}

void CommandSyntax::flag(const std::string& names, bool& value, const std::string& help) {
  app_.add_flag(names, value, help);
}

void CommandSyntax::flag(const std::string& names, std::function<void()> take,
                         const std::string& help) {
  app_.add_flag_callback(names, std::move(take), help);
}

void CommandSyntax::lock_name(std::string& value, const std::string& help) {
  option("key", value, help).required();
  lock_name_ = &value;
}

int CommandSyntax::run(const Settings& common, const Report& report) const {
  const CommandSyntax* named = this;
  while (!named->app_.get_subcommands().empty())
    named = named->commands_.at(named->app_.get_subcommands().front()->get_name()).get();
  if (const std::string* name = named->lock_name_) {
    if (const Status checked = check_lock_name(*name); !checked.ok()) {
      return report.fail(kExitUsage, "usage",
                         checked.error().message + (name->empty() ? " (an unset variable?)" : ""));
    }
  }
  return named->action_(common, report);
}

std::vector<std::string> CommandSyntax::completions(const std::vector<std::string>& words) const {
  std::vector<std::string> found;
  const CommandSyntax* named = this;
  const auto add_options = [&found, &named] {
    for (const CLI::Option* option : std::as_const(named->app_).get_options()) {
      for (const std::string& name : option->get_lnames()) found.push_back("--" + name);
    }
  };
  add_options();
  for (const std::string& word : words) {
    const auto command = named->commands_.find(word);
    if (command == named->commands_.end()) continue;
    named = command->second.get();
    add_options();
  }
  const CLI::Option* last = words.empty() || !words.back().starts_with('-')
                                ? nullptr
                                : named->app_.get_option_no_throw(words.back());
  if (last != nullptr && last->get_items_expected_min() > 0) return choices_of(*last);
  for (const auto& [name, command] : named->commands_) found.push_back(name);
  found.insert(found.end(), named->suggested_.begin(), named->suggested_.end());
  return found;
}

std::string CommandSyntax::manual(const std::string& words) const {
  std::string text = ".SS " + roff_line(words) + roff_line(app_.get_description());
  for (const CLI::Option* option : std::as_const(app_).get_options()) {
    if (option == app_.get_help_ptr()) continue;
    const bool takes_value = option->nonpositional() && option->get_items_expected_max() > 0;
    text += ".TP\n.B " + roff_line(option->get_name(false, true) + (takes_value ? " VALUE" : "")) +
            roff_line(option->get_description());
  }
  for (const CLI::App* command : std::as_const(app_).get_subcommands({}))
    text += commands_.at(command->get_name())->manual(words + " " + command->get_name());
  return text;
}

}  // namespace driftlock::cli
