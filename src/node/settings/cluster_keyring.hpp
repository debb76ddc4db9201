// ClusterKeyring: the keys under which this node talks to the others. They are those of
// cluster.key_file, until a rotation replaces the file's key with keys in the state directory. Any
// control thread. docs/security.md, "Rotating the cluster's key".
//
// Invariant: every node accepts the key with which any node signs. A node signs with a new key only
// after all have accepted it, and forgets the other keys only after all sign with it. Of two
// rotations at the same time, a node follows only the one with the higher serial. Holders keep
// their tickets for longer, so the former keys of tickets are forgotten in a step of their own.
#pragma once

#include <array>
#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include "src/node/state/keys.hpp"

namespace driftlock {

// The file `cluster-keys` in the state directory.
struct RotatedKeys {
  static constexpr const char* kFileName = "cluster-keys";

  std::uint64_t replaces = 0;   // the fingerprint of the key in cluster.key_file
  std::uint64_t serial = 0;     // of the latest rotation; 0: there was none
  SecretKey newest;             // that rotation's key; one of `keys`
  std::vector<SecretKey> keys;  // the first signs
  // The same for tickets. Empty in a file of an earlier release, which uses the replaced key.
  std::vector<SecretKey> tickets{};
  std::uint32_t old_epoch =
      0;  // slots up to this epoch may have tickets of a former key; 0: unknown

  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static Result<RotatedKeys> decode(std::string_view text);
};

class ClusterKeyring {
 public:
  enum class Stage : std::uint8_t { kAccepts = 1, kSigns = 2, kHasNoOther = 3 };
  struct Progress {
    std::uint64_t serial = 0;
    Stage stage = Stage::kHasNoOther;
    SecretKey newest;
    std::uint32_t old_epoch = 0;  // 0 unless only forget_old_tickets() is left to do
  };
  // Takes in_use() and for_tickets().
  using Install =
      std::function<void(const std::vector<ClusterKeys>&, const std::vector<ClusterKeys>&)>;

  ClusterKeyring(const Options& options, Install install);
  // Call it first.
  [[nodiscard]] Status load();

  // The first signs.
  [[nodiscard]] std::vector<ClusterKeys> in_use() const;
  [[nodiscard]] std::vector<ClusterKeys> for_tickets() const;
  [[nodiscard]] Progress progress() const;
  // For a new node: the content of cluster.key_file and, if there was a rotation, of the other
  // file.
  [[nodiscard]] std::string key_file_text() const;
  [[nodiscard]] std::string rotated_text() const;

  // The steps of a rotation. Each is on the disk before it takes effect, and may be repeated.
  [[nodiscard]] Status accept(std::uint64_t serial, const SecretKey& key);
  // `epoch`: for kHasNoOther, the highest of any slot since all nodes sign with the new key.
  [[nodiscard]] Status advance(std::uint64_t serial, Stage stage, std::uint32_t epoch = 0);
  [[nodiscard]] Status forget_old_tickets(std::uint64_t serial);

  // A new key travels in a sealed box of libsodium, for a key pair of this incarnation. So an
  // eavesdropper who has the old key does not learn the new one.
  [[nodiscard]] std::string public_key() const;
  [[nodiscard]] static Result<std::string> seal_for(const std::string& public_key,
                                                    const SecretKey& key);
  [[nodiscard]] Result<SecretKey> unseal(const std::string& box) const;

 private:
  // The caller holds mutex_.
  [[nodiscard]] std::vector<ClusterKeys> derive_all(const std::vector<SecretKey>& rotated) const;
  [[nodiscard]] Status adopt(RotatedKeys next);

  const Options& options_;
  const Install install_;
  std::array<unsigned char, 32> public_key_{};
  std::array<unsigned char, 32> private_key_{};
  mutable std::mutex mutex_;  // guards what follows
  std::vector<SecretKey> file_keys_;
  RotatedKeys rotated_;
};

}  // namespace driftlock
