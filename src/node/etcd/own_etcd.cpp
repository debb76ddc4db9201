#include "src/node/etcd/own_etcd.hpp"

#include <fstream>
#include <sstream>

#include "hw/client/key_file.hpp"
#include "hw/tls/certificates.hpp"

namespace driftlock {
namespace {

std::string read_pem(const std::string& path) {
  std::ostringstream content;
  content << std::ifstream(path).rdbuf();
  return content.str();
}

}  // namespace

std::string OwnEtcd::url(std::int64_t port) const {
  const std::string& host = options_.peer_address;
  return "https://" + (host.find(':') == std::string::npos ? host : "[" + host + "]") + ":" +
         std::to_string(port);
}

Result<std::string> OwnEtcd::read_authority() const {
  if (!is_used()) return std::string();
  const std::string& path = options_.etcd_authority_file;
  const std::string option = "cluster.etcd_authority_file: ";
  if (const Status secret = check_secret_file(path); !secret.ok())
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
