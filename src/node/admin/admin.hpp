// Admin: answers questions and orders on a UNIX socket, or over TLS on a TCP socket, one JSON
// object a line either way. It has its own thread, and asks the lcore to read the lock table. A
// slow or silent peer holds up nobody.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "hw/tls/tls_link.hpp"
#include "src/base/result.hpp"
#include "src/node/admin/remote_operators.hpp"
#include "src/node/node_view.hpp"

namespace driftlock {

enum class AdminRole : std::uint8_t { kWatcher, kOperator, kRemoteOperator };

class Admin {
 public:
  // Creates the socket (mode 0660). Only a stale socket at that path is replaced.
  [[nodiscard]] static Result<std::unique_ptr<Admin>> open(const Options::Admin& options,
                                                           AdminRole role, const NodeView& view,
                                                           const std::string& metrics_url);
  // Listens at admin.address. The key of each connection decides what it may ask.
  [[nodiscard]] static Result<std::unique_ptr<Admin>> open_remote(const std::string& address,
                                                                  const NodeView& view,
                                                                  const std::string& metrics_url);
  ~Admin();
  Admin(const Admin&) = delete;
  Admin& operator=(const Admin&) = delete;

  void start();
  // Ends the thread and removes the socket.
  void stop();

 private:
  struct Peer {
    int descriptor = -1;
    std::string name;    // the peer's user or host, for the audit log
    std::string unread;  // the beginning of a question
    std::string unsent;  // the rest of an answer
    std::chrono::steady_clock::time_point active;
    std::unique_ptr<TlsLink> tls;  // null at a UNIX socket
    std::size_t sent = 0;          // bytes of `unsent`; a long answer is not moved after each piece

    [[nodiscard]] bool is_stranger() const { return tls && !tls->is_established(); }
  };

  Admin(std::string path, AdminRole role, int listener, int wake, const NodeView& view,
        std::string metrics_url);
  void run();
  void accept_peers();
  // False if the connection must be closed.
  [[nodiscard]] bool read_from(Peer& peer);
  [[nodiscard]] bool write_to(Peer& peer);
  void let_go(Peer& peer);

  const std::string path_;  // empty: the socket is for TCP
  const AdminRole role_;
  const int listener_;
  const int wake_;  // eventfd: stop
  const NodeView view_;
  const std::string metrics_url_;
  RemoteOperators remote_{view_, metrics_url_};  // admin thread, as what follows
  std::vector<Peer> peers_;
  std::thread thread_;
};

// The answer to one line, with the newline. Asks the lcore if it must. `asker`: who is to be named
// in the audit log if the line changes something. admin_answers.cpp
[[nodiscard]] std::string answer_admin(const std::string& line, const NodeView& view,
                                       const std::string& metrics_url, const std::string& asker,
                                       AdminRole role = AdminRole::kOperator);
// The row of admin::kQuestions that the line asks for; never null.
[[nodiscard]] Result<const admin::QuestionRow*> find_question_row(const std::string& line);
// The answer to another node's PeerTopic::kAdmin. Both are in MessagePack.
[[nodiscard]] std::string answer_peer(const std::string& bytes, const NodeView& view,
                                      cluster::NodeId from);

}  // namespace driftlock
