#include "src/node/settings/relocation.hpp"

#include <sodium.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <set>

#include "hw/os/errno_error.hpp"
#include "hw/os/socket_address.hpp"
#include "hw/tls/certificates.hpp"
#include "src/base/text_lists.hpp"
#include "src/wire/byte_text.hpp"

namespace driftlock {
namespace {

constexpr const char* kAddressLetters = "0123456789abcdefABCDEF.:";
constexpr std::size_t kClusterNameMax = 64;

// One spelling for each address; empty if `word` is no address.
std::string spelling_of(const std::string& word) {
  const std::optional<SocketAddress> address = SocketAddress::parse(word);
  return address && !address->is_any() ? host_text(address->endpoint()) : "";
}

// `replace` gets the spelling of each address in `text`. If it returns nothing, the address stays.
std::string replace_addresses(const std::string& text,
                              const std::function<std::string(const std::string&)>& replace) {
  std::string result;
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t begin = std::min(text.find_first_of(kAddressLetters, at), text.size());
    const std::size_t end = std::min(text.find_first_not_of(kAddressLetters, begin), text.size());
    const std::string word = text.substr(begin, end - begin);
    const std::string host = spelling_of(word).empty() ? word.substr(0, word.find(':')) : word;
    const std::string other = spelling_of(host).empty() ? "" : replace(spelling_of(host));
    result.append(text, at, begin - at).append(other.empty() ? host : other);
    result.append(word, host.size());
    at = end;
  }
  return result;
}

std::array<std::string*, 9> options_with_addresses(Options& options) {
  return {&options.port.address,         &options.port.gateway,           &options.cluster.address,
          &options.cluster.peer_address, &options.cluster.etcd_endpoints, &options.gossip.address,
          &options.gossip.peers,         &options.metrics.address,        &options.admin.address};
}

bool is_loopback(const std::string& address) {
  return address.starts_with("127.") || address == "::1";
}

// The nodes' addresses, and the endpoints of etcd, whose hosts may be names. Loopback counts only
// if it tells nodes apart.
Result<std::set<std::string>> machines_of(const Backup& backup) {
  std::set<std::string> machines;
  for (const auto& [node, text] : backup.configurations) {
    const Result<Options> options = options_in(text);
    if (!options.ok()) return options.error();
    const Options::Cluster& cluster = options->cluster;
    for (const std::string& value : {options->port.address, cluster.address, cluster.peer_address,
                                     options->gossip.address, options->gossip.peers}) {
      replace_addresses(value, [&machines](const std::string& address) {
        machines.insert(address);
        return "";
      });
    }
    if (cluster.coordinator != "etcd") continue;
    for (const std::string& url : split(cluster.etcd_endpoints, ','))
      machines.insert(url.substr(url.rfind('@') + 1));  // without a password
  }
  std::erase_if(machines, [&backup](const std::string& each) {
    return (is_loopback(each) && backup.configurations.size() == 1) ||
           each.find("//127.") != std::string::npos;
  });
  return machines;
}

Status check_apart(const Backup& moved, const Backup& original) {
  const Result<std::set<std::string>> own = machines_of(moved);
  const Result<std::set<std::string>> others = machines_of(original);
  if (!own.ok() || !others.ok()) return own.ok() ? others.error() : own.error();
  for (const std::string& other : others.value()) {
    const std::optional<SocketAddress> address = SocketAddress::parse(other);
    if (address && !is_loopback(other) && kernel_has_address(address->endpoint()))
      return Error{"this machine has the original's address " + other +
                   ", so it cannot run a copy"};
    if (!own->contains(other)) continue;
    return Error{"the copy would use the original's " + other + ": add " +
                 (address ? "--address " + other + "=NEW" : "--set cluster.etcd_endpoints=URLS")};
  }
  return done();
}

// The result reveals nothing of the original's secret.
AuthoritySeed secret_of_copy(const std::string& original) {
  const std::string input = "driftlock copy for a drill\n" + original;
  AuthoritySeed derived{};
  crypto_generichash(derived.data(), derived.size(),
                     reinterpret_cast<const unsigned char*>(input.data()), input.size(), nullptr,
                     0);
  return derived;
}

std::string cluster_key_of_copy(const std::string& original) {
  return to_hex(secret_of_copy(original)) + "\n";
}

}  // namespace

std::string configuration_of(const Options& options) {
  const Options defaults = default_options();
  std::string file = "# Written by `driftlockd --restore`. All options: driftlockd --help\n";
  for (const OptionSection& section : option_sections()) {
    std::string lines;
    for (const OptionRow& row : option_rows()) {
      if (row.section() == section.name && value_text(options, row) != value_text(defaults, row))
        lines += std::string(row.key()) + " = " + value_text(options, row) + "\n";
    }
    if (!lines.empty()) file += "\n[" + std::string(section.name) + "]\n" + lines;
  }
  return file;
}

Result<Options> options_in(const std::string& configuration) {
  const Descriptor file(memfd_create("configuration", MFD_CLOEXEC));
  if (write(file.get(), configuration.data(), configuration.size()) != std::ssize(configuration))
    return errno_error("cannot read the backup's configuration");
  Options options = default_options();
  const std::vector<std::string> wrong =
      read_options_file(options, "/proc/self/fd/" + std::to_string(file.get()));
  if (!wrong.empty()) return Error{wrong.front()};
  return options;
}

Result<Backup> relocated(Backup backup, const std::vector<std::string>& moves) {
  std::map<std::string, std::string> new_addresses;
  std::set<std::string> unused;
  std::set<std::string> taken;
  for (const std::string& move : moves) {
    const std::size_t sign = move.find('=');
    const std::string from = spelling_of(move.substr(0, sign));
    const std::string to = sign == std::string::npos ? "" : spelling_of(move.substr(sign + 1));
    const auto is_ipv6 = [](const std::string& text) { return std::ranges::count(text, ':') != 0; };
    if (from.empty() || to.empty() || is_ipv6(from) != is_ipv6(to))
      return Error{"--address " + move + ": write OLD=NEW, with two IPv4 or two IPv6 addresses"};
    if (!new_addresses.emplace(from, to).second || !taken.insert(to).second)
      return Error{"--address " + move + ": another --address has the same OLD or the same NEW"};
    unused.insert(from);
  }
  if (moves.empty()) return backup;
  const Result<std::set<std::string>> machines = machines_of(backup);
  if (!machines.ok()) return machines.error();
  for (const std::string& address : taken) {
    if (machines->contains(address) && !new_addresses.contains(address))
      return Error{"--address: " + address + " stays the address of another node"};
  }
  for (auto& [node, text] : backup.configurations) {
    Result<Options> options = options_in(text);
    if (!options.ok()) return options.error();
    for (std::string* const value : options_with_addresses(*options)) {
      *value = replace_addresses(*value, [&](const std::string& address) {
        unused.erase(address);
        const auto found = new_addresses.find(address);
        return found == new_addresses.end() ? "" : found->second;
      });
    }
    text = configuration_of(options.value());
  }
  if (!unused.empty()) return Error{"--address: no node of the backup uses " + *unused.begin()};
  return backup;
}

Result<Backup> reconfigured(Backup backup, const std::vector<std::string>& assignments) {
  if (assignments.empty()) return backup;
  for (auto& [node, text] : backup.configurations) {
    Result<Options> options = options_in(text);
    if (!options.ok()) return options.error();
    for (const std::string& assignment : assignments) {
      if (const Status set = set_option(*options, assignment); !set.ok()) return set.error();
    }
    text = configuration_of(options.value());
  }
  return backup;
}

Result<Backup> copy_for_drill(Backup moved, const Backup& original) {
  if (const Status apart = check_apart(moved, original); !apart.ok()) return apart.error();
  if (moved.cluster_key.empty()) return moved;
  moved.cluster_key = cluster_key_of_copy(moved.cluster_key);
  moved.rotated_keys.clear();
  if (!moved.etcd_authority.empty()) {
    const Result<std::string> authority = make_authority(secret_of_copy(moved.etcd_authority));
    if (!authority.ok()) return authority.error();
    moved.etcd_authority = authority.value();
  }
  const Result<Options> options = options_in(moved.configurations.begin()->second);
  if (!options.ok()) return options.error();
  const std::string name = ("copy-of-" + options->cluster.name).substr(0, kClusterNameMax);
  return reconfigured(std::move(moved), {"cluster.name=" + name});
}

}  // namespace driftlock
