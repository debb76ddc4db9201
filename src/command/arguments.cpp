#include "src/command/arguments.hpp"

#include <algorithm>
#include <numeric>
#include <span>

#include "src/command/clock_tools.hpp"

namespace driftlock::cli {
namespace {

// Whether the next word is the value of this option.
bool takes_next(const CLI::App& app, const std::string& option) {
  const CLI::Option* known = app.get_option_no_throw(option);
  return known != nullptr && known->get_items_expected_min() > 0;
}

bool is_clock_tool(const std::string& subcommand, const std::string& word) {
  return subcommand == "clock" &&
         std::ranges::any_of(kClockTools, [&](const ClockTool& tool) { return word == tool.name; });
}

// The common options stay with driftlock; all other words are the tool's.
void split_for_tool(const CLI::App& app, std::span<const std::string> words, Arguments& found) {
  bool words_only = false;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::string& word = words[i];
    words_only = words_only || word == "--";
    const CLI::Option* option = words_only || !word.starts_with('-')
                                    ? nullptr
                                    : app.get_option_no_throw(word.substr(0, word.find('=')));
    const bool common = option != nullptr && option != app.get_help_ptr();
    (common ? found.own : found.command).push_back(word);
    if (common && takes_next(app, word) && i + 1 < words.size()) found.own.push_back(words[++i]);
  }
}

// The edit distance between two words.
std::size_t distance(const std::string& a, const std::string& b) {
  std::vector<std::size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), std::size_t{0});
  for (std::size_t i = 0; i < a.size(); ++i) {
    std::size_t corner = row[0]++;
    for (std::size_t j = 0; j < b.size(); ++j) {
      const std::size_t changed = corner + (a[i] == b[j] ? 0 : 1);
      corner = row[j + 1];
      row[j + 1] = std::min({changed, corner + 1, row[j] + 1});
    }
  }
  return row.back();
}

}  // namespace

const CLI::App* find_subcommand(const CLI::App& app, const std::string& name) {
  const auto found =
      app.get_subcommands([&name](const CLI::App* each) { return each->get_name() == name; });
  return found.empty() ? nullptr : found.front();
}

Arguments arrange(const CLI::App& app, const std::vector<std::string>& given) {
  Arguments found;
  const CLI::App* sub = nullptr;
  bool words_only = false;  // "--" was there
  for (std::size_t i = 0; i < given.size(); ++i) {
    const std::string& each = given[i];
    if (!words_only && each == "--") {
      words_only = true;
      found.own.push_back(each);
      continue;
    }
    if (!words_only && each.size() > 1 && each.front() == '-') {
      found.timeout_behind |= sub != nullptr && each.rfind("--timeout", 0) == 0;
      found.own.push_back(each);
      const bool valued = (sub != nullptr && takes_next(*sub, each)) || takes_next(app, each);
      if (valued && i + 1 < given.size()) found.own.push_back(given[++i]);
      continue;
    }
    found.own.push_back(each);
    if (sub == nullptr) {
      found.subcommand = each;
      sub = find_subcommand(app, each);
      if (sub != nullptr) continue;
      found.own = given;
      return found;
    }
    if (is_clock_tool(found.subcommand, each)) {
      split_for_tool(app, std::span(given).subspan(i), found);
      return found;
    }
    if (sub->get_option_no_throw("command") == nullptr) continue;
    if (sub->get_option_no_throw("key") == nullptr) {  // `each` is the command's first word
      found.command.assign(given.begin() + static_cast<std::ptrdiff_t>(i + 1), given.end());
      return found;
    }
    // `each` is the lock's name. Options of driftlock may stand between it and "--".
    std::size_t next = i + 1;
    // "--" may protect a name: one with a dash in front, or one that another "--" follows.
    found.lacks_name =
        words_only && !each.starts_with('-') && (next == given.size() || given[next] != "--");
    while (!words_only && next < given.size() && given[next].size() > 1 &&
           given[next].front() == '-' && given[next] != "--") {
      found.timeout_behind |= given[next].rfind("--timeout", 0) == 0;
      const bool valued = takes_next(*sub, given[next]) || takes_next(app, given[next]);
      found.own.insert(found.own.end() - 1, given[next++]);
      if (valued && next < given.size()) found.own.insert(found.own.end() - 1, given[next++]);
    }
    if (next < given.size() && given[next] == "--") ++next;
    found.command.assign(given.begin() + static_cast<std::ptrdiff_t>(std::min(next, given.size())),
                         given.end());
    return found;
  }
  return found;
}

std::string nearest_command(const CLI::App& app, const std::string& word) {
  std::string nearest;
  std::size_t least = 3;
  for (const CLI::App* each : app.get_subcommands([](const CLI::App*) { return true; })) {
    const std::size_t far = distance(word, each->get_name());
    if (far >= least) continue;
    least = far;
    nearest = each->get_name();
  }
  return nearest;
}

}  // namespace driftlock::cli
