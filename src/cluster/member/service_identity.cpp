#include "src/cluster/member/service_identity.hpp"

#include <algorithm>
#include <charconv>

namespace driftlock::cluster {

ServiceIdentity::ServiceIdentity(const StoreKeys& keys, const Incarnation& self)
    : keys_(keys),
      known_(self.voters),
      fresh_(self.identity.start | 1U),
      number_(self.service),
      trusts_(self.service == 0) {
  known_[self.record.id] = self.record.peer_endpoint();
}

bool ServiceIdentity::accept(const CoordinatorAnswer& answer) {
  if (std::ranges::count(answer.read_names, keys_.service()) == 0) return trusts_;
  stored_ = 0;
  stored_revision_ = 0;
  const auto pair = std::ranges::find(answer.read, keys_.service(), &KeyValue::key);
  if (pair != answer.read.end()) {
    std::from_chars(pair->value.data(), pair->value.data() + pair->value.size(), stored_);
    stored_revision_ = pair->mod_revision;
  }
  trusts_ = trusts_ || stored_ == 0 || stored_ == number_ || has_known_address(answer);
  return trusts_;
}

bool ServiceIdentity::has_known_address(const CoordinatorAnswer& answer) const {
  return std::ranges::any_of(answer.read, [this](const KeyValue& pair) {
    if (!pair.key.starts_with(keys_.nodes())) return false;
    const Result<NodeRecord> record = decode_node_record(pair.value);
    return record.ok() && std::ranges::any_of(known_, [&](const auto& each) {
             return each.second == record->peer_endpoint();
           });
  });
}

void ServiceIdentity::add_to_join(CoordinatorRequest& request) const {
  request.then.push_back(keys_.service());
  request.otherwise.push_back(keys_.service());
  if (stored_ != 0) return;
  request.expected.push_back({keys_.service(), stored_revision_});
  request.puts.push_back({keys_.service(), std::to_string(number_ != 0 ? number_ : fresh_), 0});
}

void ServiceIdentity::joined() {
  if (stored_ != 0) number_ = stored_;
}

}  // namespace driftlock::cluster
