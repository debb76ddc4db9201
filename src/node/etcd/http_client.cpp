#include "src/node/etcd/http_client.hpp"

#include <curl/curl.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "hw/os/lazy_library.hpp"

namespace driftlock {
namespace {

constexpr const char* kCurlSoname = "libcurl.so.4";

struct Curl : LazyLibrary {
  Curl() : LazyLibrary(kCurlSoname) {}
  DRIFTLOCK_LAZY_SYMBOL(curl_easy_cleanup);
  DRIFTLOCK_LAZY_SYMBOL(curl_easy_getinfo);
  DRIFTLOCK_LAZY_SYMBOL(curl_easy_init);
  DRIFTLOCK_LAZY_SYMBOL(curl_easy_setopt);
  DRIFTLOCK_LAZY_SYMBOL(curl_easy_strerror);
  DRIFTLOCK_LAZY_SYMBOL(curl_global_init);
  DRIFTLOCK_LAZY_SYMBOL(curl_multi_add_handle);
  DRIFTLOCK_LAZY_SYMBOL(curl_multi_cleanup);
  DRIFTLOCK_LAZY_SYMBOL(curl_multi_info_read);
  DRIFTLOCK_LAZY_SYMBOL(curl_multi_init);
  DRIFTLOCK_LAZY_SYMBOL(curl_multi_perform);
  DRIFTLOCK_LAZY_SYMBOL(curl_multi_poll);
  DRIFTLOCK_LAZY_SYMBOL(curl_multi_remove_handle);
  DRIFTLOCK_LAZY_SYMBOL(curl_multi_setopt);
  DRIFTLOCK_LAZY_SYMBOL(curl_slist_append);
  DRIFTLOCK_LAZY_SYMBOL(curl_slist_free_all);
};

const Curl& curl() {
  static const Curl library;
  return library;
}

constexpr std::size_t kBodyBytesMax = std::size_t{16} << 20;
constexpr long kKeepAliveS = 5;

void read_header(std::string_view line, std::string_view name, std::string& value) {
  if (line.starts_with(name))
    value = line.substr(name.size(), line.find_first_of("\r\n") - name.size());
}

}  // namespace

class HttpClient::Transfer {
 public:
  Transfer(CURLM* multi, HttpCall call, const TlsFiles& tls)
      : multi_(multi), call_(std::move(call)) {
    for (const std::string& each : call_.headers)
      headers_ = curl().curl_slist_append(headers_, each.c_str());
    set(CURLOPT_URL, call_.url.c_str());
    set(CURLOPT_HTTPHEADER, headers_);
    if (!call_.body.empty()) {
      set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(call_.body.size()));
      set(CURLOPT_POSTFIELDS, call_.body.data());
    }
    set(CURLOPT_WRITEFUNCTION, take_body);
    set(CURLOPT_WRITEDATA, this);
    set(CURLOPT_HEADERFUNCTION, take_header);
    set(CURLOPT_HEADERDATA, this);
    set(CURLOPT_ERRORBUFFER, error_.data());
    if (!is_stream()) set(CURLOPT_TIMEOUT_MS, static_cast<long>(call_.timeout_ns / kMillisecond));
    choose_connection(tls);
    curl().curl_multi_add_handle(multi_, easy_);
  }
  ~Transfer() {
    curl().curl_multi_remove_handle(multi_, easy_);
    curl().curl_easy_cleanup(easy_);
    curl().curl_slist_free_all(headers_);
  }
  Transfer(const Transfer&) = delete;
  Transfer& operator=(const Transfer&) = delete;

  [[nodiscard]] CURL* handle() const { return easy_; }
  [[nodiscard]] bool is_stream() const { return call_.on_data != nullptr; }
  void end(CURLcode code) {
    curl().curl_easy_getinfo(easy_, CURLINFO_RESPONSE_CODE, &response_.status);
    if (code != CURLE_OK)
      response_.failure = error_[0] != 0 ? error_.data() : curl().curl_easy_strerror(code);
    response_.unconnected = code == CURLE_COULDNT_CONNECT || code == CURLE_COULDNT_RESOLVE_HOST;
    call_.on_end(response_);
  }

 private:
  template <typename Value>
  void set(CURLoption option, Value value) {
    curl().curl_easy_setopt(easy_, option, value);
  }

  void trust_only(const std::string& authorities) {
    set(CURLOPT_CAINFO, authorities.c_str());
    // Otherwise libcurl also trusts the system's directory of authorities.
    set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
#if CURL_AT_LEAST_VERSION(7, 87, 0)
    // Without a directory, libcurl would ignore changes to the file for a day.
    set(CURLOPT_CA_CACHE_TIMEOUT, 0L);
#endif
  }

  void choose_connection(const TlsFiles& tls) {
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_PROXY, "");
    // Half of the time is left for the request, or for the next server.
    set(CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(call_.timeout_ns / 2 / kMillisecond));
    set(CURLOPT_TCP_KEEPALIVE, 1L);
    set(CURLOPT_TCP_KEEPIDLE, kKeepAliveS);
    set(CURLOPT_TCP_KEEPINTVL, kKeepAliveS);
    if (!tls.authorities.empty()) trust_only(tls.authorities);
    if (!tls.certificate.empty()) {
      set(CURLOPT_SSLCERT, tls.certificate.c_str());
      set(CURLOPT_SSLKEY, tls.key.c_str());
    }
    if (!call_.grpc || call_.url.starts_with("https:")) return;
    // libcurl 7.88 breaks a connection of this kind when it uses it a second time.
    set(CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE));
    set(CURLOPT_FRESH_CONNECT, 1L);
    set(CURLOPT_FORBID_REUSE, 1L);
  }

  static std::size_t take_body(const char* bytes, std::size_t /*one*/, std::size_t count,
                               void* user) {
    Transfer& self = *static_cast<Transfer*>(user);
    std::string& body = self.response_.body.append(bytes, count);
    return body.size() <= kBodyBytesMax && (!self.is_stream() || self.call_.on_data(body)) ? count
                                                                                           : 0;
  }
  // Also receives trailers.
  static std::size_t take_header(const char* bytes, std::size_t /*one*/, std::size_t count,
                                 void* user) {
    HttpResponse& response = static_cast<Transfer*>(user)->response_;
    read_header({bytes, count}, "grpc-status: ", response.grpc_status);
    read_header({bytes, count}, "grpc-message: ", response.grpc_message);
    return count;
  }

  CURLM* multi_;
  CURL* easy_ = curl().curl_easy_init();
  curl_slist* headers_ = nullptr;
  HttpCall call_;
  HttpResponse response_;
  std::array<char, CURL_ERROR_SIZE> error_{};
};

bool HttpClient::is_installed() {
  return LazyLibrary(kCurlSoname).is_loaded();
}

HttpClient::HttpClient(TlsFiles tls) : tls_(std::move(tls)) {
  curl().curl_global_init(CURL_GLOBAL_DEFAULT);
  multi_ = curl().curl_multi_init();
  // A stream must not hold up, nor keep alive, the connection of other calls.
  curl().curl_multi_setopt(multi_, CURLMOPT_PIPELINING, CURLPIPE_NOTHING);
}

HttpClient::~HttpClient() {
  transfers_.clear();
  curl().curl_multi_cleanup(multi_);
}

void HttpClient::start(HttpCall call) {
  auto transfer = std::make_unique<Transfer>(multi_, std::move(call), tls_);
  CURL* const handle = transfer->handle();
  transfers_.emplace(handle, std::move(transfer));
}

void HttpClient::end_streams() {
  std::erase_if(transfers_, [](const auto& each) { return each.second->is_stream(); });
}

// One at a time: several long answers take longer to read than the caller may be away.
bool HttpClient::end_one_finished() {
  int left = 0;
  const CURLMsg* const message = curl().curl_multi_info_read(multi_, &left);
  if (message == nullptr) return false;
  if (message->msg == CURLMSG_DONE)
    transfers_.extract(message->easy_handle).mapped()->end(message->data.result);
  return true;
}

bool HttpClient::wait(std::span<const int> descriptors, Nanoseconds timeout_ns) {
  if (end_one_finished()) return true;
  std::vector<curl_waitfd> others;
  for (const int descriptor : descriptors) others.push_back({descriptor, CURL_WAIT_POLLIN, 0});
  // Rounded up: less than a millisecond must not become a busy loop. A new call ends it at once.
  const Nanoseconds timeout_ms =
      (std::clamp<Nanoseconds>(timeout_ns, 0, kSecond) + kMillisecond - 1) / kMillisecond;
  int ready = 0;
  curl().curl_multi_poll(multi_, others.data(), static_cast<unsigned>(others.size()),
                         static_cast<int>(timeout_ms), &ready);
  int running = 0;
  curl().curl_multi_perform(multi_, &running);
  return end_one_finished() || ready != 0;
}

}  // namespace driftlock
