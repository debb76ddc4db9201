// Coordinator: the place where a cluster's members, slot owners and epochs are written down, as a
// store of keys with compare-and-swap. etcd v3 in src/node/etcd/etcd_coordinator.hpp, and
// LocalStore at a single node. Nothing here blocks: a request is
// begun, its answer comes out of next() later, or an answer that none came.
//
// An implementation guarantees that a request whose answer is `reached` was applied atomically
// between its start and its answer (linearizable). Any other request may have been applied, or may
// still be.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "src/base/time.hpp"
#include "src/wire/wire.hpp"

namespace driftlock::cluster {

// The key as it was last changed; mod_revision 0: it is not there.
struct KeyValue {
  std::string key;
  std::string value;
  std::int64_t mod_revision = 0;
  bool must_be_rewritten = false;  // it is stored without encryption, or under a former key
};

// If every key of `expected` still has that mod_revision, the puts and deletes are done and `then`
// is read, else `otherwise` is read. A name to read that ends in '/' reads all keys below it.
struct CoordinatorRequest {
  struct Expected {
    std::string key;
    std::int64_t mod_revision = 0;
    friend bool operator==(const Expected&, const Expected&) = default;
  };
  std::uint64_t id = 0;
  std::vector<Expected> expected;
  std::vector<KeyValue> puts;
  std::vector<std::string> deletes;
  std::vector<std::string> then;
  std::vector<std::string> otherwise;
  // For reading in pages: each name gives at most `page_keys` keys (0: all), in their order. It
  // begins after its entry in `read_after`, if it has one.
  std::uint32_t page_keys = 0;
  std::map<std::string, std::string> read_after{};
  bool is_urgent = false;  // small, and slots may stand still until it is answered

  [[nodiscard]] std::string first_key_of(const std::string& name) const {
    const auto last = read_after.find(name);
    return last == read_after.end() ? name : last->second + '\0';
  }
};

struct CoordinatorAnswer {
  std::uint64_t id = 0;    // 0: a watch has seen these keys change
  bool reached = false;    // false: unknown whether it was applied; `trouble` says why
  bool succeeded = false;  // all was as expected
  std::int64_t revision = 0;
  std::vector<KeyValue> read;
  std::vector<std::string> read_names;  // the names that the request asked to read
  std::string trouble;
  std::vector<std::string> deleted{};  // keys, as a watch has seen
  bool begins_watch = false;           // earlier changes may have been missed
};

class Coordinator {
 public:
  virtual ~Coordinator() = default;
  virtual void begin(const CoordinatorRequest& request) = 0;
  [[nodiscard]] virtual bool next(CoordinatorAnswer& answer) = 0;
};

// How a coordinator stores kept locks. The defaults are etcd's.
struct StoreTraits {
  std::size_t batch_max = 100;                      // etcd's default limit is 128 operations
  wire::Obstacle obstacle = wire::Obstacle::kEtcd;  // what clients are told if it fails
  bool has_steady_times = false;                    // it keeps the ends in this node's steady time
};

// The coordinator's free space for kept locks and values. The rest is for failovers.
enum class StoreRoom : std::uint8_t { kPlenty, kScarce, kNone };

}  // namespace driftlock::cluster
