// A machine that runs no node: whether its programs can take locks.
#include "hw/client/connect.hpp"
#include "hw/client/key_file.hpp"
#include "hw/client/udp_transport.hpp"
#include "src/command/doctor/commands.hpp"
#include "src/command/doctor/machine.hpp"

namespace driftlock::doctor {
namespace {

constexpr const char* kClientCheck = "client";

}  // namespace

Finding try_service(const cli::Settings& settings) {
  const cli::Settings usual;
  if (settings.server_origin == cli::Origin::kDefault && settings.key_file == usual.key_file &&
      !exists(usual.key_file)) {
    return {kClientCheck,
            Level::kNote,
            "no service is configured",
            "set DRIFTLOCK_SERVER and DRIFTLOCK_KEY_FILE, or try driftlock with a private node",
            {"driftlock dev"}};
  }
  const Result<ClientKey> key = load_client_key(settings.key_file, settings.client_id);
  if (!key.ok())
    return {kClientCheck, Level::kError, "the key cannot be used", key.error().message};
  ClientOptions options;
  options.patience_ns = settings.timeout_ns;
  use_key(key.value(), settings.key_file, options.session);
  const auto client = connect_udp(settings.server, std::move(options));
  if (!client.ok())
    return {kClientCheck, Level::kError, "no session opens", client.error().message};
  return {kClientCheck, Level::kGood, settings.server + " accepts the key in " + settings.key_file,
          ""};
}

Findings examine_client(const Site& site, const cli::Settings& settings) {
  Findings findings{{"role", Level::kNote,
                     "no node runs or is configured here, so this machine is checked as a client",
                     "`driftlock doctor --node` checks whether it can run a node"},
                    try_service(settings)};
  for (Finding& finding : check_cut_off(site)) findings.push_back(std::move(finding));
  return findings;
}

}  // namespace driftlock::doctor
