#include "tools/bench/peers/etcd_peer.hpp"

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <unistd.h>
#include <sstream>
#include "tools/bench/peers/grpc_connection.hpp"
#include "tools/bench/peers/locker.hpp"
#include "tools/bench/rig.hpp"

namespace driftlock::bench {
namespace {

constexpr std::uint64_t kLeaseId = 4780;
constexpr std::uint64_t kLeaseSeconds = 60;
constexpr std::string_view kHolder = "0123456789abcdef";  // who holds it

// Protocol buffers, as far as these few messages go: fields that are numbers or bytes.
std::string varint(std::uint64_t value) {
  std::string out;
  for (; value >= 0x80; value >>= 7) out += static_cast<char>(value | 0x80);
  return out += static_cast<char>(value);
}
std::string field(unsigned number, std::uint64_t value) {
  return varint(number << 3) + varint(value);
}
std::string field(unsigned number, std::string_view bytes) {
  return varint(number << 3 | 2) + varint(bytes.size()) + std::string(bytes);
}

std::string acquire(const std::string& key) {
  // Compare: the key's create revision equals 0, which is to say that there is no such key.
  const std::string is_free = field(1, 0) + field(2, 1) + field(3, key) + field(5, 0);
  const std::string put = field(1, key) + field(2, kHolder) + field(3, kLeaseId);
  return field(1, is_free) + field(2, field(2, put));
}
std::string release(const std::string& key) {
  // Compare: the key's value equals what was put.
  const std::string is_held = field(1, 0) + field(2, 3) + field(3, key) + field(7, kHolder);
  return field(1, is_held) + field(2, field(3, field(1, key)));
}

// Whether a TxnResponse has `succeeded` (field 2) set; its header (field 1) is passed over.
bool succeeded(const std::string& answer) {
  if (answer.size() < 2 || answer[0] != (1 << 3 | 2)) return false;
  const std::size_t after = 2 + static_cast<std::uint8_t>(answer[1]);
  return answer.size() > after + 1 && answer[after] == 2 << 3 && answer[after + 1] == 1;
}

struct LockCall : GrpcCall {
  std::string key;
  bool releasing = false;
  std::uint64_t sent_ticks = 0;
};

void start(GrpcConnection& connection, LockCall& call) {
  call.path = "/etcdserverpb.KV/Txn";
  call.message = call.releasing ? release(call.key) : acquire(call.key);
  call.sent_ticks = read_ticks();
  connection.start(call);
}

void take(LockCall& call, Pairs& pairs) {
  if (!succeeded(call.answer)) give_up("etcd refuses " + call.key + ": " + call.error);
  if (call.releasing) {
    ++pairs.count;
  } else {
    pairs.acquire_ticks.push_back(read_ticks() - call.sent_ticks);
  }
  call.releasing = !call.releasing;
}

// Refused where it is there already, which is as well.
void grant_lease(GrpcConnection& connection) {
  GrpcCall grant;
  grant.path = "/etcdserverpb.Lease/LeaseGrant";
  grant.message = field(1, kLeaseSeconds) + field(2, kLeaseId);
  connection.start(grant);
  static_cast<void>(connection.wait());
}

}  // namespace

Locker etcd_locker(std::uint16_t tcp_port, const std::string& name, std::uint64_t lease_s) {
  const auto ask = [connection = std::make_shared<GrpcConnection>(tcp_port)](
                       const char* path, const std::string& message) {
    GrpcCall call;
    call.path = path;
    call.message = message;
    connection->start(call);
    static_cast<void>(connection->wait());
    if (call.answer.empty()) give_up(call.path + ": " + call.error);
  };
  const auto lease = static_cast<std::uint64_t>(getpid());
  ask("/etcdserverpb.Lease/LeaseGrant", field(1, lease_s) + field(2, lease));
  std::ostringstream key;
  key << name << '/' << std::hex << lease;
  return {[ask, lock = field(1, name) + field(2, lease)] { ask("/v3lockpb.Lock/Lock", lock); },
          [ask, unlock = field(1, key.str())] { ask("/v3lockpb.Lock/Unlock", unlock); }};
}

Pairs run_etcd_peer(std::uint16_t tcp_port, const Pressure& pressure) {
  std::vector<std::unique_ptr<GrpcConnection>> connections;
  std::vector<LockCall> calls(pressure.connections * pressure.batch);
  for (std::size_t i = 0; i < pressure.connections; ++i) {
    connections.push_back(std::make_unique<GrpcConnection>(tcp_port));
  }
  grant_lease(*connections[0]);
  Pairs pairs;
  const std::uint64_t begin = read_ticks();
  const std::uint64_t end = begin + ticks_of_ms(1e3 * pressure.seconds);
  for (std::size_t i = 0; i < calls.size(); ++i) {
    calls[i].key = "bench/" + std::to_string(1'000'000 + i);
    start(*connections[i / pressure.batch], calls[i]);
  }
  for (std::size_t under_way = calls.size(); under_way > 0;) {
    for (const auto& connection : connections) {
      for (GrpcCall* const answered : connection->wait()) {
        auto& call = static_cast<LockCall&>(*answered);
        take(call, pairs);
        if (call.releasing || read_ticks() < end) {
          start(*connection, call);
        } else {
          --under_way;
        }
      }
    }
  }
  pairs.seconds = 1e-6 * microseconds(read_ticks() - begin);
  return pairs;
}

}  // namespace driftlock::bench
