// RemoteOperators: decides what the keys that connect to admin.address may ask, and writes that to
// the audit log. Owned by that socket's thread.
//
// Invariant: a key's right is looked up for each question, so a revocation ends open connections'
// rights too.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>

#include "src/node/node_view.hpp"

namespace driftlock {

class RemoteOperators {
 public:
  RemoteOperators(const NodeView& view, const std::string& metrics_url)
      : view_(view), metrics_url_(metrics_url) {}

  // For TlsLink. Any accepted key is found, so that one without the right is told why it is
  // refused.
  [[nodiscard]] std::optional<SecretKey> find_key(const std::string& identity) const;
  // Like answer_admin(). `host`: where the connection comes from.
  [[nodiscard]] std::string answer(const std::string& line, const std::string& identity,
                                   const std::string& host);
  void note_failed_handshake(const std::string& identity, const std::string& host) const;

 private:
  // For a key without the right `operate`. An Error says why the question is refused.
  [[nodiscard]] Result<std::string> answer_team(const std::string& line, const ClientKey& key);
  [[nodiscard]] std::string refuse(const std::string& asker, const std::string& line,
                                   const std::string& why) const;
  void note_question(const std::string& asker);

  const NodeView& view_;
  const std::string& metrics_url_;
  const std::chrono::steady_clock::time_point opened_at_ = std::chrono::steady_clock::now();
  std::map<std::string, std::chrono::steady_clock::time_point> noted_;  // askers of the last minute
  // By key: when the time that a team's questions took is paid off.
  std::map<std::uint64_t, std::chrono::steady_clock::time_point> paid_at_;
};

}  // namespace driftlock
