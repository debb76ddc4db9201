#include "src/command/common_options.hpp"

#include <algorithm>
#include <string_view>

#include "src/command/admin/same_service.hpp"

namespace driftlock::cli {
namespace {

enum class Reach : std::uint8_t {
  kServer,    // a session with `server`
  kQuestion,  // to `admin`
  kOrder,     // to `admin`
  kHost,      // it changes no service
};

struct CommandUse {
  std::string_view commands;  // with spaces between
  std::string_view words;     // actions or options, of which one must be typed; empty: any
  Reach reach;
  bool uses_namespace;
};

// The first row that fits counts.
constexpr CommandUse kCommandUses[] = {
    {"lock unlock keep run lead watch value list ping", "", Reach::kServer, true},
    {"holders clock", "--mine --remote", Reach::kServer, true},
    {"holders history top", "", Reach::kQuestion, true},
    {"take-back force-release", "", Reach::kOrder, true},
    {"cluster", "where", Reach::kQuestion, true},
    {"cluster", "init etcd compact", Reach::kHost, false},
    {"cluster", "add drain undrain move remove rotate-key", Reach::kOrder, false},
    {"key namespace predict", "add set revoke off shadow act", Reach::kOrder, false},
    {"log-level reload-keys backup", "", Reach::kOrder, false},
    {"status clients key namespace predict cluster clock doctor", "", Reach::kQuestion, false},
    {"extend report", "", Reach::kHost, true},  // they belong to the enclosing `run`
    {"keygen probe agent dev setup accept-nic", "", Reach::kHost, false},
};

bool is_listed(std::string_view list, const std::string& word) {
  return (" " + std::string(list) + " ").find(" " + word + " ") != std::string::npos;
}

const CommandUse& use_of(const TypedLine& line) {
  const CommandUse* use = std::ranges::find_if(kCommandUses, [&line](const CommandUse& row) {
    const auto fits = [&row](const std::string& word) { return is_listed(row.words, word); };
    return is_listed(row.commands, line.command) &&
           (row.words.empty() || fits(line.action) || std::ranges::any_of(line.options, fits));
  });
  DRIFTLOCK_ASSERT(use != std::end(kCommandUses));
  return *use;
}

Status check_unused(const TypedLine& line, const CommandUse& use, const Settings& settings) {
  const auto is_typed = [&line](const char* option) {
    return std::ranges::count(line.options, option) != 0;
  };
  const bool makes_key = line.command == "key" || line.command == "keygen" || line.action == "init";
  const bool changes = use.reach == Reach::kOrder || use.reach == Reach::kHost;
  if (is_typed("--namespace") && changes && !use.uses_namespace) {
    return Error{std::string("--namespace does not limit this command") +
                 (makes_key
                      ? "; a key's namespaces are set by `driftlock key add NAME --write NUMBER`"
                      : "")};
  }
  if (is_typed("--description") && changes && (makes_key || use.reach == Reach::kOrder))
    return Error{"--description is for a lock's holder, and this command would not record it"};
  const bool asks_admin = use.reach == Reach::kOrder || use.reach == Reach::kQuestion;
  const bool selects_key =
      is_typed("--key-file") || settings.admin.starts_with(kRemoteAdmin) || lacks_admin(settings);
  const bool is_init = line.command == "cluster" && line.action == "init";
  if (is_typed("--client-id") && (is_init || (asks_admin && !selects_key)))
    return Error{
        "--client-id chooses among your own keys, and this command uses none; lists have the "
        "filter --client"};
  if (line.command == "cluster" && is_typed("--wait") &&
      !is_listed("settled rotate-key", line.action))
    return Error{"--wait is for `cluster settled` and `cluster rotate-key`"};
  return done();
}

// Whether the user has named the service by the setting that the command does not use. ask_admin()
// compares for an order, on the order's own connection.
bool names_service_otherwise(Reach reach, const Settings& settings) {
  if (reach == Reach::kQuestion)
    return settings.server_origin > std::max(settings.admin_origin, Origin::kFile);
  return reach == Reach::kServer && settings.admin_origin == Origin::kOption &&
         settings.server_origin < Origin::kEnvironment;
}

}  // namespace

bool names_locks_at_server(const TypedLine& line) {
  return use_of(line).reach == Reach::kServer && !is_listed("ping clock", line.command);
}

int usage_code(const TypedLine& line) {
  return line.command == "run" || line.command == "lead" ? kExitRunFailed : kExitUsage;
}

int check_common_options(const TypedLine& line, const Settings& settings, const Report& report) {
  const CommandUse& use = use_of(line);
  const int code = usage_code(line);
  if (const Status used = check_unused(line, use, settings); !used.ok())
    return report.fail(code, "usage", "nothing was done: " + used.error().message);
  if (use.reach == Reach::kQuestion && !use.uses_namespace &&
      std::ranges::count(line.options, "--namespace") != 0)
    report.note("this answer is not limited to a namespace");
  if (line.command == "key" && line.action == "add" && settings.has_namespace)
    report.note("your own namespace does not limit the new key: --write does");
  if (!names_service_otherwise(use.reach, settings)) return kExitOk;
  AdminLink link;
  const Status opened = link.open(settings);
  const Result<std::string> other = opened.ok() ? other_service(settings, link) : opened.error();
  if (!other.ok() && use.reach == Reach::kServer && settings.server_origin == Origin::kFile)
    return report.fail(
        code, "ambiguous",
        "nothing was done: name the service with --server, since --admin does not tell it: " +
            other.error().message);
  if (!other.ok() || other->empty()) return kExitOk;
  // A monitor's environment may name a load balancer.
  if (settings.server_origin == Origin::kEnvironment) {
    report.note(other.value());
    return kExitOk;
  }
  return report.fail(code, "ambiguous",
                     "nothing was done: " + other.value() + ". Name the service with " +
                         (use.reach == Reach::kServer ? "--server" : "--admin"));
}

}  // namespace driftlock::cli
