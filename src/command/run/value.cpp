// `driftlock value`: prints a lock's value, or changes it from within the command that holds the
// lock.
#include <unistd.h>

#include <charconv>
#include <cstdio>
#include <cstdlib>
#include <nlohmann/json.hpp>

#include "src/base/printable.hpp"
#include "src/client/blocking/kept.hpp"
#include "src/command/commands.hpp"
#include "src/command/run/hold.hpp"

namespace driftlock::cli {
namespace {

struct ValueSettings : Settings {
  std::string key;
  std::optional<std::string> value;
};

// The token of the enclosing `run` or `lead`, if that holds this lock; else 0.
std::uint64_t enclosing_token(const std::string& key) {
  const char* const held = std::getenv("DRIFTLOCK_KEY");
  const char* const digits = std::getenv("DRIFTLOCK_TOKEN");
  if (held == nullptr || digits == nullptr || key != held) return 0;
  const std::string_view text(digits);
  std::uint64_t token = 0;
  std::from_chars(text.begin(), text.end(), token);
  return token;
}

int print_value(Client& client, const std::string& key, const Report& report) {
  const Result<LockClaims> claims = client.who(key);
  if (!claims.ok()) return fail_question(report, claims.error());
  if (claims->value.empty()) {
    return report.fail(kExitRefused, "no_value",
                       printable(key) + (claims->holders == 0 ? " is free" : " has no value"));
  }
  if (!report.json() && isatty(STDOUT_FILENO) == 0) {  // a script gets the very bytes
    const std::string line = claims->value + "\n";
    std::fwrite(line.data(), 1, line.size(), stdout);
    return kExitOk;
  }
  report.result({{"key", key}, {"token", claims->token}, {"value", claims->value}},
                printable(claims->value));
  return kExitOk;
}

// Nobody repeats the value after this process has ended, so it waits for the store.
int store_value(Client& client, const ValueSettings& settings, std::uint64_t token,
                const Report& report, Signals& signals) {
  const Nanoseconds since_ns = client.local_ns();
  do {
    const Result<wire::Reply> set =
        set_value(client, settings.key, token, *settings.value, since_ns);
    if (!is_stored(set)) {
      const Taken failure = not_stored(printable(settings.key) + " cannot get its value", set);
      return report.fail(failure.exit_code, failure.reason, failure.message);
    }
    if (wire::as<wire::StoreReply>(set.value()).obstacle == wire::Obstacle::kNone) return kExitOk;
  } while (client.local_ns() - since_ns < settings.timeout_ns && !signals.wait(250 * kMillisecond));
  return report.fail(kExitUnreachable, "not_stored",
                     printable(settings.key) +
                         " has its value, but the node cannot store it yet: if the node fails now, "
                         "the value is lost");
}

int value_command(const ValueSettings& settings, const Report& report) {
  const std::uint64_t token = enclosing_token(settings.key);
  if (settings.value && token == 0) {
    return report.fail(
        kExitUsage, "usage",
        "--set works only within the command of a `driftlock run` or `lead` that holds the lock " +
            printable(settings.key));
  }
  if (const Status fits = check_value(settings.value.value_or("")); !fits.ok())
    return report.fail(kExitUsage, "usage", fits.error().message);
  Signals signals;
  const Connection connection = connect(settings, signals);
  if (!connection.client)
    return report.fail(connection.exit_code, "no_session", connection.message);
  if (!settings.value) return print_value(*connection.client, settings.key, report);
  return store_value(*connection.client, settings, token, report, signals);
}

}  // namespace

void add_value_command(CommandSyntax& parent) {
  CommandSyntax& line =
      parent.command("value", "print a lock's value, such as its leader's address");
  auto& own = line.runs_with(value_command);
  line.lock_name(own.key, "the lock's name");
  line.callback(
      "--set", [&own](const std::string& value) { own.value = value; },
      "within the command of `run` or `lead`: change the value, and wait up to --timeout "
      "until the node has stored it");
}

}  // namespace driftlock::cli
