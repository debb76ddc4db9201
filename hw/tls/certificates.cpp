#include "hw/tls/certificates.hpp"

#include <arpa/inet.h>
#include <gnutls/x509.h>
#include <sodium.h>

#include <array>

#include "hw/os/lazy_library.hpp"

namespace driftlock {
namespace {

constexpr const char* kX509Soname = "libgnutls.so.30";
constexpr std::time_t kNoExpiry = -1;

struct X509 : LazyLibrary {
  X509() : LazyLibrary(kX509Soname) {}
  DRIFTLOCK_LAZY_SYMBOL(gnutls_strerror);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_x509_crt_deinit);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_x509_crt_export);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_x509_crt_get_expiration_time);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_x509_crt_import);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_x509_crt_init);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_x509_crt_set_activation_time);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_x509_crt_set_ca_status);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_x509_crt_set_dn);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_x509_crt_set_expiration_time);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_x509_crt_set_key);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_x509_crt_set_key_purpose_oid);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_x509_crt_set_key_usage);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_x509_crt_set_serial);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_x509_crt_set_subject_alt_name);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_x509_crt_set_version);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_x509_crt_sign2);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_x509_privkey_deinit);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_x509_privkey_export);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_x509_privkey_generate);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_x509_privkey_import);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_x509_privkey_init);
};

// A certificate and its key. After the first failure, every step does nothing.
class X509Identity {
 public:
  X509Identity() {
    if (!LazyLibrary(kX509Soname).is_loaded())
      failure_ = std::string(kX509Soname) + " is not installed";
    call(&X509::gnutls_x509_crt_init, &certificate_);
    call(&X509::gnutls_x509_privkey_init, &key_);
  }
  ~X509Identity() {
    if (certificate_ != nullptr) library().gnutls_x509_crt_deinit(certificate_);
    if (key_ != nullptr) library().gnutls_x509_privkey_deinit(key_);
  }
  X509Identity(const X509Identity&) = delete;
  X509Identity& operator=(const X509Identity&) = delete;

  void read_certificate(const std::string& pem) {
    read(&X509::gnutls_x509_crt_import, certificate_, pem);
  }
  void read_key(const std::string& pem) { read(&X509::gnutls_x509_privkey_import, key_, pem); }

  void generate_key() {
    call(&X509::gnutls_x509_privkey_generate, key_, GNUTLS_PK_ECDSA, 256U, 0U);
  }

  // An Ed25519 key is its seed, here in the PKCS #8 of RFC 8410.
  void derive_key(const AuthoritySeed& seed) {
    std::vector<unsigned char> der{0x30, 0x2e, 0x02, 0x01, 0x00, 0x30, 0x05, 0x06,
                                   0x03, 0x2b, 0x65, 0x70, 0x04, 0x22, 0x04, 0x20};
    for (const std::uint8_t byte : seed) der.push_back(byte);
    const gnutls_datum_t bytes{der.data(), static_cast<unsigned>(der.size())};
    call(&X509::gnutls_x509_privkey_import, key_, &bytes, GNUTLS_X509_FMT_DER);
  }

  // The certificate is valid since 1970, so a machine whose clock is behind accepts it.
  void describe(const char* subject, std::time_t expiry) {
    std::array<std::uint8_t, 16> serial{1};  // a positive number
    randombytes_buf(&serial[1], serial.size() - 1);
    call(&X509::gnutls_x509_crt_set_version, certificate_, 3U);
    call(&X509::gnutls_x509_crt_set_serial, certificate_, serial.data(), serial.size());
    call(&X509::gnutls_x509_crt_set_dn, certificate_, subject, nullptr);
    call(&X509::gnutls_x509_crt_set_key, certificate_, key_);
    call(&X509::gnutls_x509_crt_set_activation_time, certificate_, 1);
    call(&X509::gnutls_x509_crt_set_expiration_time, certificate_, expiry);
  }

  void allow_signing() {
    call(&X509::gnutls_x509_crt_set_ca_status, certificate_, 1U);
    call(&X509::gnutls_x509_crt_set_key_usage, certificate_, GNUTLS_KEY_KEY_CERT_SIGN);
  }

  void allow_connections(const std::vector<std::string>& addresses) {
    call(&X509::gnutls_x509_crt_set_key_usage, certificate_, GNUTLS_KEY_DIGITAL_SIGNATURE);
    for (const char* purpose : {GNUTLS_KP_TLS_WWW_SERVER, GNUTLS_KP_TLS_WWW_CLIENT})
      call(&X509::gnutls_x509_crt_set_key_purpose_oid, certificate_, purpose, 0U);
    for (const std::string& address : addresses) {
      in6_addr bytes{};
      const bool is_ipv4 = inet_pton(AF_INET, address.c_str(), &bytes) == 1;
      if (!is_ipv4 && inet_pton(AF_INET6, address.c_str(), &bytes) != 1)
        failure_ = address + " is no IP address";
      call(&X509::gnutls_x509_crt_set_subject_alt_name, certificate_, GNUTLS_SAN_IPADDRESS, &bytes,
           is_ipv4 ? 4U : 16U, GNUTLS_FSAN_APPEND);
    }
  }

  [[nodiscard]] Result<std::string> signed_by(const X509Identity& issuer) {
    if (!issuer.failure_.empty()) return Error{issuer.failure_};
    call(&X509::gnutls_x509_crt_sign2, certificate_, issuer.certificate_, issuer.key_,
         GNUTLS_DIG_UNKNOWN, 0U);  // the digest that fits the key
    const Result<std::string> head = certificate();
    const Result<std::string> key = write(&X509::gnutls_x509_privkey_export, key_);
    if (!key.ok()) return key.error();
    return head.value() + key.value();
  }

  [[nodiscard]] Result<std::string> certificate() {
    return write(&X509::gnutls_x509_crt_export, certificate_);
  }

  [[nodiscard]] Result<std::time_t> expiry() const {
    if (!failure_.empty()) return Error{failure_};
    return library().gnutls_x509_crt_get_expiration_time(certificate_);
  }

 private:
  static const X509& library() {
    static const X509 loaded;
    return loaded;
  }

  void call(auto function, auto... arguments) {
    const int code = failure_.empty() ? (library().*function)(arguments...) : 0;
    if (code < 0) failure_ = library().gnutls_strerror(code);
  }

  void read(auto function, auto object, std::string pem) {
    const gnutls_datum_t text{reinterpret_cast<unsigned char*>(pem.data()),
                              static_cast<unsigned>(pem.size())};
    call(function, object, &text, GNUTLS_X509_FMT_PEM);
  }

  Result<std::string> write(auto function, auto object) {
    std::size_t size = 65'536;
    std::string pem(size, '\0');
    call(function, object, GNUTLS_X509_FMT_PEM, pem.data(), &size);
    if (!failure_.empty()) return Error{failure_};
    return pem.substr(0, size);
  }

  gnutls_x509_crt_t certificate_ = nullptr;
  gnutls_x509_privkey_t key_ = nullptr;
  std::string failure_;
};

Result<std::string> sign_as_authority(X509Identity& authority) {
  authority.describe("O=driftlock,CN=authority", kNoExpiry);
  authority.allow_signing();
  return authority.signed_by(authority);
}

}  // namespace

Result<std::string> make_authority() {
  X509Identity authority;
  authority.generate_key();
  return sign_as_authority(authority);
}

Result<std::string> make_authority(const AuthoritySeed& seed) {
  X509Identity authority;
  authority.derive_key(seed);
  return sign_as_authority(authority);
}

Result<std::string> issue_identity(const std::string& authority,
                                   const std::vector<std::string>& addresses, std::time_t expiry) {
  X509Identity issuer;
  issuer.read_certificate(authority);
  issuer.read_key(authority);
  X509Identity issued;
  issued.generate_key();
  issued.describe("O=driftlock,OU=node", expiry);  // etcd's gateway may refuse a common name
  issued.allow_connections(addresses);
  return issued.signed_by(issuer);
}

Result<std::string> certificate_in(const std::string& pem) {
  X509Identity identity;
  identity.read_certificate(pem);
  return identity.certificate();
}

Result<std::time_t> certificate_expiry(const std::string& pem) {
  X509Identity identity;
  identity.read_certificate(pem);
  return identity.expiry();
}

}  // namespace driftlock
