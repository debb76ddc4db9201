#include "src/node/etcd/own_etcd.hpp"

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <iterator>
#include <sstream>

#include "hw/client/key_file.hpp"
#include "hw/tls/certificates.hpp"
#include "src/base/leading_number.hpp"
#include "src/node/config/private_file.hpp"

namespace driftlock {
namespace {

std::string read_pem(const std::string& path) {
  std::ostringstream content;
  content << std::ifstream(path).rdbuf();
  return content.str();
}

// "node1=https://HOST:4791" has the client URL "https://HOST:4790".
std::string client_url_of(const std::string& founder) {
  const std::size_t url = founder.find('=') + 1;
  const std::size_t port = std::max(url, founder.rfind(':') + 1);
  const int peer_port = leading_number<int>(founder.substr(port)).value_or(0);
  return founder.substr(url, port - url) + std::to_string(peer_port - 1);
}

}  // namespace

std::vector<std::string> OwnEtcd::founders() const {
  std::ifstream file(founders_file());
  return {std::istream_iterator<std::string>(file), {}};
}

bool OwnEtcd::has_data() const {
  return access((data_directory() + "/member/wal").c_str(), F_OK) == 0;
}

Result<std::vector<std::string>> OwnEtcd::endpoints(std::vector<std::string> configured) const {
  std::vector<std::string> known{client_url()};
  std::ifstream remembered(endpoints_file());
  const std::vector<std::string> members{std::istream_iterator<std::string>(remembered), {}};
  known.insert(known.end(), members.begin(), members.end());
  for (const std::string& founder : founders()) {
    if (founder.starts_with(name() + "=") && founder != name() + "=" + peer_url() && !has_data())
      return Error{founders_file() + " has " + founder + ", but this node is at " + peer_url() +
                   ": correct the addresses in that file"};
    known.push_back(client_url_of(founder));
  }
  if (known.size() > 1 && std::ranges::find_first_of(configured, known) == configured.end())
    configured.clear();
  for (const std::string& url : known) {
    if (url.starts_with("https://") && std::ranges::count(configured, url) == 0)
      configured.push_back(url);
  }
  // A removed member may run again, with a majority of its own. It comes last.
  std::stable_partition(configured.begin(), configured.end(), [&](const std::string& url) {
    return std::ranges::count(members, url) != 0;
  });
  return configured;
}

std::string OwnEtcd::url(std::int64_t port) const {
  const std::string& host = options_.peer_address;
  return "https://" + (host.find(':') == std::string::npos ? host : "[" + host + "]") + ":" +
         std::to_string(port);
}

Result<std::string> OwnEtcd::read_authority() const {
  if (!is_used()) return std::string();
  const std::string& path = options_.etcd_authority_file;
  const std::string option = "cluster.etcd_authority_file: ";
  if (const Status secret = check_private_file(path); !secret.ok())
    return Error{option + secret.error().message};
  std::string authority = read_pem(path);
  if (const auto trial = issue_identity(authority, {}, std::time(nullptr)); !trial.ok())
    return Error{option + path + " needs a certificate and its key: " + trial.error().message};
  return authority;
}

TlsFiles OwnEtcd::tls() const {
  if (!is_used()) return {options_.etcd_ca_file, options_.etcd_cert_file, options_.etcd_key_file};
  // Certificate and key share a file, so that one rename replaces both.
  const std::string identity = options_.etcd_directory + "/node.pem";
  return {options_.etcd_directory + "/ca.pem", identity, identity};
}

std::optional<OwnEtcd::Expiry> OwnEtcd::expiry() const {
  constexpr std::time_t kDayS = 86'400;
  const std::string path = tls().certificate;
  if (!is_used()) return std::nullopt;
  const Result<std::time_t> end = certificate_expiry(read_pem(path));
  if (!end.ok()) return std::nullopt;
  const std::time_t left_s = end.value() - std::time(nullptr);
  return Expiry{"the certificate for etcd, " + path +
                    (left_s < 0 ? ", has expired"
                                : ", expires in " + std::to_string(left_s / kDayS) + " days"),
                "systemctl restart driftlock-etcd", left_s < 30 * kDayS, left_s < 0};
}

}  // namespace driftlock
