// Client: it takes locks only while its servers are one service; see ServiceCheck.
#include "src/client/blocking/client.hpp"

namespace driftlock {

void Client::check_services(std::vector<Endpoint> servers, const client::LocalTime& now) {
  if (services_ == nullptr && servers.size() < 2) return;
  if (services_ == nullptr) {
    services_ = std::make_unique<client::ServiceCheck>(
        options_.session, derive_key(options_.seed, "driftlock v1 service check"));
  }
  services_->begin(std::move(servers), now.local_ns);
  follow_services(now);
}

void Client::follow_services(const client::LocalTime& now) {
  if (work_.is_closing()) return services_.reset();
  if (core_.is_open()) services_->note_session(now.local_ns);
  const client::AdmissionState admission = services_->admission(now.local_ns);
  if (admission == core_.admission()) return;
  core_.set_admission(admission, now);
  if (admission == client::AdmissionState::kShut && options_.on_event)
    to_tell_.push_back({.kind = client::EventKind::kTwoServices, .text = why_shut()});
}

std::size_t Client::next_while_checking(const client::LocalTime& now, std::span<std::uint8_t> out,
                                        Endpoint& to) {
  follow_services(now);
  const std::size_t bytes = core_.next_datagram(now, out, to);
  return bytes != 0 || services_ == nullptr ? bytes : services_->next_datagram(now, out, to);
}

std::string Client::why_shut() const {
  if (work_.is_closing() || !services_->conflict()) return "this client is closed";
  const auto& [one, other] = *services_->conflict();
  return address_text(one) + " and " + address_text(other) +
         " are two services, and each would grant every lock. List only the nodes of one cluster, "
         "or one single node";
}

}  // namespace driftlock
