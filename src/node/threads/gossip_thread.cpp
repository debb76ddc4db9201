#include "src/node/threads/gossip_thread.hpp"

#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <sstream>

#include "hw/client/key_file.hpp"
#include "hw/os/tick_counter.hpp"
#include "src/node/log/log.hpp"
#include "src/node/state/keys.hpp"

namespace driftlock {
namespace {

constexpr std::uint64_t kGossipPurpose = 4;  // 1 to 3: derive_cluster_keys

Result<Peer> parse_peer(const std::string& text) {
  const Error wrong{"\"" + text + "\" is not ID@ADDRESS:PORT"};
  const std::size_t at = text.find('@');
  if (at == std::string::npos) return wrong;
  Peer peer;
  const auto [end, error] = std::from_chars(text.data(), text.data() + at, peer.id);
  HostPort where;
  if (error != std::errc{} || end != text.data() + at || peer.id == kNobody || peer.id > 65'535 ||
      !parse_host_port(text.substr(at + 1), where)) {
    return wrong;
  }
  const HostAddresses host = host_addresses(where.host);
  peer.ipv4 = host.ipv4;
  peer.ipv6 = host.ipv6;
  peer.udp_port = where.port;
  return peer;
}

std::uint64_t random_seed_word() {
  std::uint64_t word = 0;
  const ssize_t bytes = getrandom(&word, sizeof(word), 0);
  DRIFTLOCK_ASSERT(bytes == sizeof(word));
  return word;
}

std::vector<SecretKey> all_keys(const GossipOptions& options) {
  std::vector<SecretKey> keys = options.other_keys;
  keys.insert(keys.begin(), options.key);
  return keys;
}

}  // namespace

Result<PeerList> parse_peers(const std::string& text) {
  std::vector<Peer> peers;
  std::istringstream parts(text);
  for (std::string part; std::getline(parts, part, ',');) {
    const std::size_t begin = part.find_first_not_of(' ');
    if (begin == std::string::npos) continue;
    Result<Peer> peer = parse_peer(part.substr(begin, part.find_last_not_of(' ') + 1 - begin));
    if (!peer.ok()) return peer.error();
    peers.push_back(*peer);
  }
  return PeerList(std::move(peers));
}

Result<std::unique_ptr<GossipThread>> GossipThread::open(const Parts& parts) {
  const Options::Gossip& options = parts.options;
  Result<PeerList> peers = parse_peers(options.peers);
  if (!peers.ok()) return Error{"gossip.peers: " + peers.error().message};
  ClockEnsembleOptions ensemble;
  GossipOptions& gossip = ensemble.gossip;
  gossip.self = static_cast<NodeId>(options.node_id);
  std::vector<SecretKey> keys = parts.cluster_keys;
  if (parts.cluster_id != kNobody) {
    gossip.self = parts.cluster_id;
  } else {
    Result<std::vector<SecretKey>> shared = load_node_keys(options.key_file);
    if (!shared.ok()) return Error{"gossip.key_file: " + shared.error().message};
    // A key of its own: the file may be the cluster's, which derives others from it.
    for (const SecretKey& key : *shared) {
      keys.push_back(derive_session_key(key, {}, {}, kGossipPurpose));
    }
  }
  gossip.key = keys.front();
  gossip.other_keys.assign(keys.begin() + 1, keys.end());
  gossip.epoch = parts.epoch;
  gossip.interval_ns = options.interval_ms * kMillisecond;
  gossip.fanout = static_cast<std::size_t>(options.fanout);
  gossip.exchanges = static_cast<std::size_t>(options.exchanges);
  gossip.seed = random_seed_word();
  ensemble.client_error_ns = options.client_error_us * kMicrosecond;
  std::shared_ptr<GossipSocket> socket = parts.cluster_socket;
  if (HostPort where; parse_host_port(options.address, where)) {
    auto own = GossipSocket::open(parse_addresses(where.host).front().with_port(where.port));
    if (!own.ok()) return Error{"gossip.address: " + own.error().message};
    socket = std::move(own).value();
  }
  return std::unique_ptr<GossipThread>(new GossipThread(parts, ensemble, *peers, std::move(socket),
                                                        eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)));
}

GossipThread::GossipThread(const Parts& parts, const ClockEnsembleOptions& options,
                           const PeerList& peers, std::shared_ptr<GossipSocket> socket, int wake)
    : socket_(std::move(socket)),
      reads_socket_(socket_ != parts.cluster_socket),
      own_(parts.own),
      profiles_(parts.profiles),
      wake_(wake),
      ensemble_(options, peers, {read_ticks(), nominal_ns_per_tick()}),
      envelope_(all_keys(options.gossip), random_seed_word()),
      signing_key_(options.gossip.key),
      send_([this, encrypts = parts.encrypts](Outgoing& out) {
        const std::span<const std::uint8_t> bytes =
            out.finish(signing_key_, ensemble_.scale().at(read_ticks()));
        if (encrypts) return socket_->send(envelope_.seal(bytes), out.to.endpoint());
        socket_->send(bytes, out.to.endpoint());
      }) {}

GossipThread::~GossipThread() {
  stop();
  close(wake_);
}

void GossipThread::start() {
  thread_ = std::jthread([this](const std::stop_token& stopping) {
    pthread_setname_np(pthread_self(), "gossip");
    log_in_background();
    run(stopping);
  });
}

void GossipThread::stop() {
  if (!thread_.joinable()) return;
  thread_.request_stop();
  eventfd_write(wake_, 1);
  thread_.join();
}

GossipReport GossipThread::report() const {
  const std::lock_guard lock(mutex_);
  return report_;
}

void GossipThread::set_peers(const PeerList& peers) {
  const std::lock_guard lock(mutex_);
  new_peers_ = std::make_unique<PeerList>(peers);
  eventfd_write(wake_, 1);
}

void GossipThread::set_keys(std::vector<SecretKey> keys) {
  const std::lock_guard lock(mutex_);
  new_keys_ = std::move(keys);
  eventfd_write(wake_, 1);
}

void GossipThread::take_changes() {
  std::unique_ptr<PeerList> peers;
  std::vector<SecretKey> keys;
  {
    const std::lock_guard lock(mutex_);
    peers = std::move(new_peers_);
    keys.swap(new_keys_);
  }
  if (peers) ensemble_.set_peers(*peers);
  if (keys.empty()) return;
  ensemble_.set_keys(keys);
  signing_key_ = keys.front();
  envelope_ = GossipEnvelope(std::move(keys), random_seed_word());  // a new series of nonces
}

void GossipThread::run(const std::stop_token& stopping) {
  while (!stopping.stop_requested()) {
    take_changes();
    ensemble_.step(now_at(read_ticks()), send_);
    wait();
    if (reads_socket_) drain_socket();
    drain_inbox();
    look_at_clocks();
  }
}

void GossipThread::wait() const {
  std::array waits{pollfd{wake_, POLLIN, 0}, pollfd{socket_->descriptor(), POLLIN, 0}};
  const Nanoseconds left_ns =
      std::max<Nanoseconds>(ensemble_.due_local_ns() - ensemble_.scale().at(read_ticks()), 0);
  const timespec timeout{left_ns / kSecond, left_ns % kSecond};
  ppoll(waits.data(), reads_socket_ ? 2 : 1, &timeout, nullptr);
  eventfd_t ignored = 0;
  static_cast<void>(eventfd_read(wake_, &ignored));
}

bool GossipThread::deliver(std::span<const std::uint8_t> datagram, std::uint64_t ticks) {
  constexpr std::size_t kInboxMax = 256;
  const std::uint8_t kind = gossip::kind_of(datagram);
  if (kind != gossip::kGossipKind && kind != gossip::kAlertKind) return false;
  const std::lock_guard lock(mutex_);
  if (inbox_.empty()) eventfd_write(wake_, 1);
  if (inbox_.size() < kInboxMax)
    inbox_.emplace_back(std::vector(datagram.begin(), datagram.end()), ticks);
  return true;
}

void GossipThread::drain_inbox() {
  std::unique_lock lock(mutex_);
  const auto arrived = std::exchange(inbox_, {});
  lock.unlock();
  for (const auto& [datagram, ticks] : arrived)
    ensemble_.receive(envelope_.open(datagram), ensemble_.scale().at(ticks), now_at(read_ticks()),
                      send_);
}

void GossipThread::drain_socket() {
  std::array<std::uint8_t, wire::kDatagramBytesMax> buffer;
  constexpr int kAtOnce = 64;
  for (int i = 0; i < kAtOnce; ++i) {
    const GossipSocket::Received received = socket_->receive(buffer);
    if (received.length == 0) return;
    ensemble_.receive(envelope_.open({buffer.data(), received.length}),
                      ensemble_.scale().at(received.ticks), now_at(read_ticks()), send_);
  }
}

}  // namespace driftlock
