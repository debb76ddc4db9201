// OwnerMap: a client's copy of the map of slots. Version 0 means that there is none.
#pragma once

#include <algorithm>
#include <array>
#include <bitset>
#include <span>
#include <vector>

#include "src/client/operation.hpp"
#include "src/client/routing/owner_addresses.hpp"
#include "src/wire/slots.hpp"

namespace driftlock::client {

class OwnerMap {
 public:
  [[nodiscard]] std::uint32_t version() const { return version_; }
  // A redirect may have told one slot's owner from a newer map.
  [[nodiscard]] std::uint32_t version_told() const { return version_told_; }
  [[nodiscard]] bool is_newer_than(std::uint32_t version) const {
    return version < std::max(version_, version_told_);
  }

  // By slot. Port 0 and epoch 0 mean that the owner is not known.
  [[nodiscard]] const std::array<Endpoint, kSlotCount>& owners() const { return owners_; }
  [[nodiscard]] std::uint32_t epoch(std::size_t slot) const { return epochs_[slot]; }
  [[nodiscard]] Endpoint owner_of(const LockName& name) const {
    return version_ == 0 ? Endpoint{}
                         : owners_[slot_of({name.namespace_id, {name.bytes.data(), name.length}})];
  }
  [[nodiscard]] std::vector<Endpoint> endpoints() const;  // each owner once
  // Whether the group has several owners, so that no node can grant it.
  [[nodiscard]] bool splits(std::span<const GroupMember> group) const;
  [[nodiscard]] OwnerAddresses& addresses() { return addresses_; }

  // False if the slot's epoch was known with that version of the map, or with an earlier one.
  [[nodiscard]] bool may_have_changed_since(std::size_t slot, std::uint32_t version) const {
    return version < learned_with_[slot];
  }
  [[nodiscard]] std::uint32_t learned_with(std::size_t slot) const {
    return std::min(learned_with_[slot], version());
  }
  // Whether the slot has got a new epoch since the last forget_changes().
  [[nodiscard]] bool has_changed(std::size_t slot) const { return reowned_[slot]; }
  void forget_changes() { reowned_.reset(); }

  // False if the map is malformed or older.
  [[nodiscard]] bool take(std::uint32_t version, std::vector<std::uint8_t> bytes);
  void take_redirect(const LockName& name, const wire::RedirectReply& redirect);
  // For a node that had peers or several lcores, and now serves all slots itself.
  void take_lone_node(const Endpoint& node, std::uint32_t epoch);

 private:
  void learn_owner(std::size_t slot, const Endpoint& owner, std::uint32_t epoch,
                   std::uint32_t version);

  OwnerAddresses addresses_;
  std::array<Endpoint, kSlotCount> owners_{};
  std::array<std::uint32_t, kSlotCount> epochs_{};
  std::array<std::uint32_t, kSlotCount> learned_with_{};  // the version that told the epoch
  std::bitset<kSlotCount> reowned_;
  std::uint32_t version_ = 0;
  std::uint32_t version_told_ = 0;
};

}  // namespace driftlock::client
