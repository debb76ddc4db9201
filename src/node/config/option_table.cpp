#include <algorithm>
#include <array>

#include "src/node/config/namespace_rules.hpp"
#include "src/node/config/option_rows.hpp"

namespace driftlock {
namespace {

bool not_empty(const std::string& text) {
  return !text.empty();
}
bool is_address_or_empty(const std::string& text) {
  return text.empty() || SocketAddress::parse(text);
}
bool is_cluster_name(const std::string& text) {
  return !text.empty() && text.size() <= 64 && text.find_first_of("/ \t\n") == std::string::npos;
}
bool is_endpoints(const std::string& text) {
  for (std::size_t at = 0; at <= text.size();) {
    const std::size_t end = std::min(text.find(',', at), text.size());
    const std::string one = text.substr(at, end - at);
    const bool known = one.rfind("http://", 0) == 0 || one.rfind("https://", 0) == 0;
    if (!known || one.size() < 10 || one.back() == '/') return false;
    at = end + 1;
  }
  return true;
}
bool is_host_port_or_empty(const std::string& text) {
  HostPort ignored;
  return text.empty() || parse_host_port(text, ignored);
}
bool is_advance_namespaces(const std::string& text) {
  std::vector<AdvanceNamespace> ignored;
  return parse_advance_namespaces(text, ignored);
}
bool is_rules(const std::string& text) {
  return parse_namespace_rules(text).ok();
}
bool is_node_name(const std::string& text) {
  return text.size() <= 64 && text.find_first_of(" \t\n\"\\") == std::string::npos;
}

constexpr std::array kSections = {
    OptionSection{"node", "The node's name and its stored state."},
    OptionSection{"port", "Where datagrams come from: a DPDK device, or a kernel socket."},
    OptionSection{
        "limits",
        "Sizes of each lcore's tables. All memory is taken at start; a full table is answered "
        "`full`. One lock costs about 80 bytes, one claim 170, one long key 40, one "
        "session 176 and 32 for each slot, and 192 more where clients are profiled."},
    OptionSection{"lease", "How long a client keeps its locks without a renewal."},
    OptionSection{"namespaces", "Rules for locks by the number of their namespace."},
    OptionSection{"clock", "The node's source of time, and its error. See docs/timekeeping.md."},
    OptionSection{"gossip",
                  "Nodes compare their clocks to detect a wrong clock. See docs/timekeeping.md."},
    OptionSection{"cluster", "Sharing the locks with other nodes. See docs/cluster.md."},
    OptionSection{"auth", "Who may take locks."},
    OptionSection{"probe", "The eBPF probe, which watches requests and replies on an interface."},
    OptionSection{"predict",
                  "Client profiles and scores, and what is done about a client that is about to "
                  "fail. See docs/prediction.md."},
    OptionSection{"history", "What `driftlock history` remembers. See docs/history.md."},
    OptionSection{"metrics", "What Prometheus scrapes."},
    OptionSection{"admin", "The sockets for operators' commands, such as `driftlock status`."},
    OptionSection{"log", "Messages, on standard error."},
};

std::vector<OptionRow> node_rows() {
  return {
      {"node.name", DRIFTLOCK_TEXT(node.name, "", "at most 64 bytes without blanks", is_node_name),
       "Name of the node in the output of commands. Empty: the host's name."},
      {"node.new_service", Flag{DRIFTLOCK_FIELD(bool, node.new_service), false},
       "If the state directory is empty, assume that there are no earlier leases, and grant at "
       "once. This is for tests. An empty file `new` in the directory has the same effect for one "
       "start."},
      {"node.state_directory",
       DRIFTLOCK_TEXT(node.state_directory, "/var/lib/driftlock", "an absolute path",
                      is_absolute_path),
       "Directory of the node's state: the epoch of its tokens, its lease horizon, its settings "
       "and its history. Keep it on a disk that survives a reboot."},
  };
}

std::vector<OptionRow> table_rows() {
  return {
      {"limits.sessions_max", DRIFTLOCK_NUMBER(limits.sessions_max, 1 << 14, 1, 1 << 24),
       "Sessions at once."},
      {"limits.slots_per_session", DRIFTLOCK_NUMBER(limits.slots_per_session, 16, 1, 255),
       "Operations that every session may have under way. The client libraries need 2 or more."},
      {"limits.wide_sessions_max", DRIFTLOCK_NUMBER(limits.wide_sessions_max, 256, 0, 65535),
       "Sessions that may have up to 255 operations under way, at 8 KiB each "
       "(`driftlock_sessions_wide`). The C, C++ and Go libraries ask for that if all their slots "
       "are in use. A session counts until it has ended and its locks are free. Further clients "
       "go on with `slots_per_session`, without an error."},
      {"limits.locks_max", DRIFTLOCK_NUMBER(limits.locks_max, 1 << 16, 1, 1 << 28),
       "Locks that are held or waited for at once."},
      {"limits.claims_max", DRIFTLOCK_NUMBER(limits.claims_max, 1 << 16, 1, 1 << 28),
       "Maximum number of waiters and additional holders. The first holder of a shared lock or "
       "semaphore does not count."},
      {"limits.long_keys_max", DRIFTLOCK_NUMBER(limits.long_keys_max, 1 << 16, 0, 1 << 28),
       "Maximum number of locks with a name of more than 24 bytes."},
      {"limits.groups_max", DRIFTLOCK_NUMBER(limits.groups_max, 1024, 1, kMillion),
       "Maximum number of group acquires whose answer the node remembers."},
      {"limits.kept_max", DRIFTLOCK_NUMBER(limits.kept_max, 1 << 14, 1, 1 << 20),
       "Maximum number of locks that are kept or have a value, at up to 2.5 KiB each. In a "
       "cluster the limit counts for all nodes together, because one node may inherit all slots. "
       "A further quarter is reserved for namespaces that have few such locks."},
      {"limits.sessions_per_client_max",
       DRIFTLOCK_NUMBER(limits.sessions_per_client_max, 0, 0, 1 << 24),
       "Sessions that one client may have at once; 0: no limit of its own."},
      {"lease.term_default_ms", DRIFTLOCK_NUMBER(lease.term_default_ms, 5000, 50, 3'600'000),
       "Term of a lease if the client does not ask for one."},
      {"lease.unknown_past_ms", DRIFTLOCK_NUMBER(lease.unknown_past_ms, 0, 0, 3'660'000),
       "How long nothing is granted after the state directory was lost or restored; 0: "
       "`lease.term_max_ms` plus the longest lock delay, 60 s. A lower value limits no lease: a "
       "client with a longer term plus lock delay may then share its lock after such a loss."},
      {"lease.term_min_ms", DRIFTLOCK_NUMBER(lease.term_min_ms, 50, 10, 3'600'000),
       "Shortest term granted."},
      {"lease.term_max_ms", DRIFTLOCK_NUMBER(lease.term_max_ms, 60'000, 50, 3'600'000),
       "Longest term granted. If a holder crashes, its locks may stay taken until its term is "
       "over."},
      {"lease.return_ms", DRIFTLOCK_NUMBER(lease.return_ms, 1500, 0, 60'000),
       "After a failover, a restart or an outage, a suspended holder has this time to come back "
       "before its lock goes to a waiter."},
  };
}

std::vector<OptionRow> namespace_rows() {
  return {
      {"namespaces.rules",
       DRIFTLOCK_TEXT(
           namespaces.rules, "",
           "rules separated by semicolons. A rule is a namespace's number, a colon, and key=value "
           "pairs separated by commas. The keys are name, policy (wait, fence), "
           "revoke (never, silent), priorities (fair, strict), predict (off, shadow, act), "
           "suspect_one_in, locks_max, "
           "sessions_max, acquires_per_second_max, total_locks_max, total_kept_max and hold_max_ms",
           is_rules),
       "For example, `7: policy=fence, suspect_one_in=100000; 9: predict=shadow`. "
       "`policy=fence`: a client may take a lock from its holder at once, so the guarded "
       "resource must refuse old fencing tokens. `revoke=silent`, with `policy=fence`: the node "
       "also takes locks from a holder that uses the default term and does not answer, even if "
       "that holder only pauses. `priorities=strict`: a wait of low priority may starve. "
       "`predict`: the highest `predict.mode` for the namespace. "
       "`suspect_one_in`: like `predict.silence_one_in`, for holders in the namespace. "
       "`hold_max_ms`: the longest hold without an extension; clients enforce it. The keys "
       "`locks_max`, `sessions_max`, `acquires_per_second_max`, `total_locks_max` and "
       "`total_kept_max` are quotas; 0 means no limit. A session counts once it has asked for a "
       "lock in the namespace. See docs/security.md."},
  };
}

std::vector<OptionRow> cluster_rows() {
  return {
      {"cluster.coordinator",
       Choice{
           DRIFTLOCK_FIELD(std::string, cluster.coordinator), "standalone", {"standalone", "etcd"}},
       "`standalone`: this node owns every slot, with its epoch in the state directory. `etcd`: "
       "several nodes share the slots, and record the owners in etcd v3."},
      {"cluster.name",
       DRIFTLOCK_TEXT(cluster.name, "main", "1 to 64 bytes without blanks and '/'",
                      is_cluster_name),
       "Name of the cluster: its keys in etcd lie below /driftlock/NAME/."},
      {"cluster.node_id", DRIFTLOCK_NUMBER(cluster.node_id, 0, 0, 65535),
       "This node's number in the cluster, from 1. Keep the number and the state directory "
       "together."},
      {"cluster.address",
       DRIFTLOCK_TEXT(cluster.address, "", kAddressesOrNothing, is_addresses_or_empty),
       "Address that the cluster's clients are told; empty: port.address."},
      {"cluster.peer_address",
       DRIFTLOCK_TEXT(cluster.peer_address, "", "an IPv4 or IPv6 address, or nothing",
                      is_address_or_empty),
       "Address that the other nodes send to; empty: port.address, or its IPv4 address if it has "
       "two."},
      {"cluster.peer_port", DRIFTLOCK_NUMBER(cluster.peer_port, 4782, 1, 65535),
       "UDP port that the other nodes send to."},
      {"cluster.key_file",
       DRIFTLOCK_TEXT(cluster.key_file, "/etc/driftlock/cluster.key", "a path", not_empty),
       "File with the cluster's key, the same at every node: 64 hexadecimal digits, or what "
       "`driftlock keygen` writes. It signs what nodes say to each other, and the tickets by which "
       "clients reclaim. The node also accepts the keys on further lines, so that the key can be "
       "changed. docs/security.md states who may read the file."},
  };
}

std::vector<OptionRow> connection_rows() {
  return {
      {"cluster.etcd_endpoints",
       DRIFTLOCK_TEXT(cluster.etcd_endpoints, "http://127.0.0.1:2379",
                      "http:// or https:// URLs, separated by commas", is_endpoints),
       "Members of etcd. If a member does not answer, the node tries the next."},
      {"cluster.etcd_user", DRIFTLOCK_TEXT(cluster.etcd_user, "", "any text", any_text),
       "User name at etcd; empty: none."},
      {"cluster.etcd_password_file",
       DRIFTLOCK_TEXT(cluster.etcd_password_file, "", "a path, or nothing", any_text),
       "File whose first line is the user's password. Its mode is checked like a key file's."},
      {"cluster.etcd_ca_file",
       DRIFTLOCK_TEXT(cluster.etcd_ca_file, "", "a path, or nothing", any_text),
       "https: the only authorities that may sign etcd's certificate. If empty, the node trusts "
       "the system's authorities. Not used with the cluster's own etcd."},
      {"cluster.etcd_cert_file",
       DRIFTLOCK_TEXT(cluster.etcd_cert_file, "", "a path, or nothing", any_text),
       "https: this node's certificate, if etcd asks for one."},
      {"cluster.etcd_key_file",
       DRIFTLOCK_TEXT(cluster.etcd_key_file, "", "a path, or nothing", any_text),
       "https: the certificate's key."},
      {"cluster.etcd_authority_file",
       DRIFTLOCK_TEXT(cluster.etcd_authority_file, "", "a path, or nothing", any_text),
       "Certificate and key that sign for the cluster's own etcd, the same at every node. If set, "
       "the three files above are not used."},
      {"cluster.etcd_directory",
       DRIFTLOCK_TEXT(cluster.etcd_directory, "/var/lib/driftlock-etcd", "a path", any_text),
       "The cluster's own etcd keeps its data and this node's certificate here."},
      {"cluster.etcd_port", DRIFTLOCK_NUMBER(cluster.etcd_port, 4790, 1, 65'534),
       "TCP port of the cluster's own etcd. Its members talk to each other on the next port."},
      {"cluster.etcd_election_ms", DRIFTLOCK_NUMBER(cluster.etcd_election_ms, 300, 60, 50'000),
       "The cluster's own etcd elects a new leader if the leader is silent for this time. Raise it "
       "at all nodes if a round trip between them and a write to disk take over half as long."},
      {"cluster.etcd_timeout_ms", DRIFTLOCK_NUMBER(cluster.etcd_timeout_ms, 500, 10, 60'000),
       "If a request is not answered within this time, a copy goes to the next member; sooner if "
       "the cluster's own etcd usually answers sooner. The request is given up after "
       "`cluster.grace_ms`."},
      {"cluster.etcd_compact", Flag{DRIFTLOCK_FIELD(bool, cluster.etcd_compact), true},
       "Whether nodes compact etcd's history. They keep one revision for each 4 KiB of etcd's "
       "quota. If etcd may have other users, they compact only once half of that quota is used."},
      {"cluster.encrypt", Flag{DRIFTLOCK_FIELD(bool, cluster.encrypt), true},
       "Whether the node encrypts its traffic to other nodes, including gossip. It always "
       "accepts encrypted and unencrypted traffic. If it is true at all nodes, kept locks and "
       "values are encrypted in etcd too."},
  };
}

std::vector<OptionRow> ownership_rows() {
  return {
      {"cluster.ownership_ms", DRIFTLOCK_NUMBER(cluster.ownership_ms, 200, 30, 60'000),
       "Term of a node's ownership lease. The slots of a dead node are taken over when its lease "
       "has ended."},
      {"cluster.renew_ms", DRIFTLOCK_NUMBER(cluster.renew_ms, 0, 0, 30'000),
       "Time between two renewals of the ownership lease; 0: a third of the term."},
      {"cluster.grace_ms", DRIFTLOCK_NUMBER(cluster.grace_ms, 5000, 0, 3'600'000),
       "If neither etcd nor the other nodes confirm a node's lease for this long, the node serves "
       "nothing until it reaches etcd. A node that joins or returns takes no slots over for this "
       "long."},
      {"cluster.standby", DRIFTLOCK_FLAG(cluster.standby, true),
       "Nodes tell each other of their sessions, so that after a failure only silent clients are "
       "waited for. Off: a failed node's slots wait for all its leases."},
      {"cluster.rebalance", DRIFTLOCK_FLAG(cluster.rebalance, true),
       "Whether the cluster evens out the number of slots per node. `driftlock cluster move` and "
       "drains also work without this option."},
      {"cluster.rebalance_after_ms",
       DRIFTLOCK_NUMBER(cluster.rebalance_after_ms, 2000, 0, 3'600'000),
       "Rebalancing begins once no node has joined or left for this time."},
      {"cluster.drain_ms", DRIFTLOCK_NUMBER(cluster.drain_ms, 5000, 0, 3'600'000),
       "Time limit for a stopping node to hand its slots over. After this time the node stops, "
       "even if it still has slots."},
      {"cluster.silence_ms", DRIFTLOCK_NUMBER(cluster.silence_ms, 100, 10, 60'000),
       "If clients report that they cannot reach a node, that node asks its clients to renew. If "
       "it hears no client for this time, it gives its slots away."},
      {"cluster.safeguards", Flag{DRIFTLOCK_FIELD(bool, cluster.safeguards), true},
       "Whether the node compares its clock with its peers', and gives its slots away if its "
       "clock, its disk or the path to its clients fails. Use `false` only for a comparison: a "
       "wrong clock then goes unnoticed."},
  };
}

std::vector<OptionRow> auth_rows() {
  return {
      {"auth.keys_file",
       DRIFTLOCK_TEXT(auth.keys_file, "/etc/driftlock/keys.toml", "a path", not_empty),
       "Keys of the clients that may open sessions; `driftlock keygen` makes one. "
       "docs/security.md states who may read the file."},
      {"auth.service", DRIFTLOCK_TEXT(auth.service, "", "a name", any_text),
       "Name of this service. A client that has this `service` in its key file accepts no other "
       "service."},
      {"auth.encrypt", Flag{DRIFTLOCK_FIELD(bool, auth.encrypt), false},
       "Whether all sessions must be encrypted. A client asks for that by `encrypt = true` in its "
       "key file, which `driftlock keygen` writes by default."},
  };
}

std::vector<OptionRow> probe_rows() {
  return {
      {"probe.interface",
       DRIFTLOCK_TEXT(probe.interface, "", "the name of an interface", is_interface),
       "Interface to watch; empty: no probe. Needs root, or CAP_BPF, CAP_NET_ADMIN and "
       "CAP_PERFMON."},
      {"probe.hook", Choice{DRIFTLOCK_FIELD(std::string, probe.hook), "tc", {"tc", "xdp"}},
       "`tc`: both ways by tc. `xdp`: what comes in by XDP, what goes out by tc. On the interface "
       "that the port drives by AF_XDP neither applies: requests are then counted by the program "
       "that feeds the port, and replies cannot be seen."},
      {"probe.sample_every", DRIFTLOCK_NUMBER(probe.sample_every, 64, 0, kMillion),
       "The probe samples one reply in this number; 0: none."},
      {"probe.clients_max", DRIFTLOCK_NUMBER(probe.clients_max, 4096, 1, kMillion),
       "Clients that the probe tracks separately, about 1.9 KB of kernel memory each."},
  };
}

std::vector<OptionRow> predict_rows() {
  return {
      {"predict.mode",
       Choice{DRIFTLOCK_FIELD(std::string, predict.mode), "act", {"off", "shadow", "act"}},
       "`off`: no profiles. `shadow`: the node reports suspect clients, and counts the actions "
       "that it would take. `act`: the node also asks silent holders to renew, asks clients with "
       "their own term to renew early, and makes early grants. No mode shortens a lease. "
       "`driftlock predict` changes the mode at run time, unless the node was started with "
       "`off`."},
      {"predict.detector",
       Choice{DRIFTLOCK_FIELD(std::string, predict.detector),
              "auto",
              {"auto", "trend", "forest", "svm"}},
       "The detector that decides which clients are suspect. See docs/prediction.md."},
      {"predict.recording",
       DRIFTLOCK_TEXT(predict.recording, "", "an absolute path, or nothing",
                      is_absolute_path_or_empty),
       "File that records the detectors' input, for `driftlock-eval warnings`. It takes 328 "
       "bytes for each session and scoring, and 1 GiB at most. The node replaces it at each "
       "start."},
      {"predict.interval_ms", DRIFTLOCK_NUMBER(predict.interval_ms, 1000, 10, 60'000),
       "Time between two scorings."},
      {"predict.look_ms", DRIFTLOCK_NUMBER(predict.look_ms, 25, 1, 10'000),
       "Time between two scans for silent clients."},
      {"predict.alarm_one_in",
       DRIFTLOCK_NUMBER(predict.alarm_one_in, 100'000, 10, 1'000 * kMillion),
       "Score threshold: an ordinary client becomes suspect about once in this number of "
       "scorings."},
      {"predict.silence_one_in",
       DRIFTLOCK_NUMBER(predict.silence_one_in, 1000, 2, 1'000 * kMillion),
       "A holder is asked to renew when it is late by sqrt(N) / 16 of its mean gap between "
       "requests. A namespace's suspect_one_in is stricter still."},
      {"predict.silence_floor_ms", DRIFTLOCK_NUMBER(predict.silence_floor_ms, 50, 1, 60'000),
       "A silence that exceeds the usual one by less than this time is never suspect."},
      {"predict.patience_ms", DRIFTLOCK_NUMBER(predict.patience_ms, 100, 1, 60'000),
       "Minimum time that the node waits for the answer to a request to renew. The node waits "
       "three times the client's usual response time if that is longer."},
      {"predict.asks_per_minute_client",
       DRIFTLOCK_NUMBER(predict.asks_per_minute_client, 60, 1, 60'000),
       "Requests to renew that one client gets, on average; four may come at once."},
      {"predict.asks_per_second", DRIFTLOCK_NUMBER(predict.asks_per_second, 1000, 1, kMillion),
       "Requests to renew to all clients together."},
      {"predict.self_suspect_percent", DRIFTLOCK_NUMBER(predict.self_suspect_percent, 50, 1, 100),
       "If this percentage of at least 8 clients is suspect at once, the node suspects itself. "
       "It then neither asks suspect clients to renew nor revokes their locks."},
  };
}

std::vector<OptionRow> contention_rows() {
  return {
      {"predict.contention", DRIFTLOCK_FLAG(predict.contention, true),
       "Learn how long locks with waiters are held, and tell waiters their expected wait."},
      {"predict.long_wait_ms", DRIFTLOCK_NUMBER(predict.long_wait_ms, 10'000, 100, 3'600'000),
       "The node reports a holder if another client has waited this long for its lock."},
      {"predict.advance_namespaces",
       DRIFTLOCK_TEXT(predict.advance_namespaces, "",
                      "numbers of namespaces with commas between, each perhaps with =CHANCE, 0.5 "
                      "to 1",
                      is_advance_namespaces),
       "Namespaces whose free locks are granted early to the client that is expected to ask next, "
       "as `0,7=0.95`. That client must take early grants, and the chance that it uses the grant "
       "must be at least CHANCE (0.905 by default). Mode `shadow` only counts such grants."},
  };
}

std::vector<OptionRow> operator_rows() {
  return {
      {"history.holds_max", DRIFTLOCK_NUMBER(history.holds_max, 20'000, 100, kMillion),
       "Records of each kind that are kept in memory for each node: current holds, short ones, and "
       "those that were long or not released. One takes 250 to 600 bytes."},
      {"history.disk_max_mb", DRIFTLOCK_NUMBER(history.disk_max_mb, 32, 0, 1024),
       "MiB that the history's files may take in the state directory; 0: it is only in memory. The "
       "node reads them into memory when it starts."},
      {"metrics.address",
       DRIFTLOCK_TEXT(metrics.address, "127.0.0.1:9478", "ADDRESS:PORT, or nothing",
                      is_host_port_or_empty),
       "Where Prometheus scrapes `/metrics`; empty: nowhere. Port 0: the kernel chooses, and the "
       "ready line names it."},
      {"metrics.show_locks", Flag{DRIFTLOCK_FIELD(bool, metrics.show_locks), false},
       "Whether the status page and the metrics name locks, tokens and clients to anybody who "
       "reaches `metrics.address`. `driftlock status --page` shows them to an operator."},
      {"admin.socket",
       DRIFTLOCK_TEXT(admin.socket, "/run/driftlock/admin.sock",
                      "an absolute path of less than 108 bytes, or nothing", is_socket_path),
       "UNIX socket for questions and orders (mode 0660); empty: none."},
      {"admin.group", DRIFTLOCK_TEXT(admin.group, "", "the name of a group", any_text),
       "Group that may operate the node; empty: the process's own."},
      {"admin.watch_socket",
       DRIFTLOCK_TEXT(admin.watch_socket, "", "an absolute path of less than 108 bytes, or nothing",
                      is_socket_path),
       "A second socket, which answers questions and takes no orders."},
      {"admin.watch_group", DRIFTLOCK_TEXT(admin.watch_group, "", "the name of a group", any_text),
       "Group that may use `admin.watch_socket`; empty: the process's own."},
      {"admin.address",
       DRIFTLOCK_TEXT(admin.address, "", "ADDRESS:PORT, or nothing", is_host_port_or_empty),
       "TCP address for operators on other machines, who need a key with the right `operate`; "
       "empty: none. The command assumes port 4780."},
      {"log.level",
       Choice{DRIFTLOCK_FIELD(std::string, log.level),
              "info",
              {"debug", "info", "warning", "error", "off"}},
       "Lowest level that is logged."},
      {"log.format", Choice{DRIFTLOCK_FIELD(std::string, log.format), "time", {"time", "journal"}},
       "`time`: every line begins with the time. `journal`: into systemd's journal, each key a "
       "field (`DRIFTLOCK_CLIENT`); if no journal listens, each line begins with its priority."},
      {"log.grants", DRIFTLOCK_FLAG(log.grants, false),
       "Whether the audit log has a line for the beginning and the end of each hold, 1,000 holds a "
       "second at most."},
  };
}

std::vector<OptionRow> gossip_rows() {
  return {
      {"gossip.address",
       DRIFTLOCK_TEXT(gossip.address, "", "ADDRESS:PORT, or nothing", is_host_port_or_empty),
       "A UDP port for gossip alone. Empty: a node of a cluster gossips on `cluster.peer_port`, "
       "and a single node does not gossip."},
      {"gossip.node_id", DRIFTLOCK_NUMBER(gossip.node_id, 1, 1, 65'535),
       "This node's number, which no other node may have. A node of a cluster uses "
       "`cluster.node_id` instead."},
      {"gossip.key_file",
       DRIFTLOCK_TEXT(gossip.key_file, "/etc/driftlock/cluster.key", "an absolute path",
                      is_absolute_path),
       "The key that all nodes share: 64 hexadecimal digits, or what `driftlock keygen` writes. "
       "Anybody who has the key can act as any node. A node of a cluster uses `cluster.key_file` "
       "instead."},
      {"gossip.peers",
       DRIFTLOCK_TEXT(gossip.peers, "", "ID@ADDRESS:PORT, with commas between", any_text),
       "The other nodes, such as `2@10.0.0.2:4781,3@10.0.0.3:4781`. A node of a cluster finds "
       "its peers in etcd."},
      {"gossip.interval_ms", DRIFTLOCK_NUMBER(gossip.interval_ms, 250, 10, 60'000),
       "Time between two rounds."},
      {"gossip.fanout", DRIFTLOCK_NUMBER(gossip.fanout, 3, 1, 16), "Peers asked in a round."},
      {"gossip.exchanges", DRIFTLOCK_NUMBER(gossip.exchanges, 3, 1, 16),
       "The most exchanges with each peer in a round. The node uses the exchange with the least "
       "delay. It stops early if the path adds less than an eighth to the smaller of the two "
       "clocks' errors."},
      {"gossip.client_error_us", DRIFTLOCK_NUMBER(gossip.client_error_us, 5000, 1, kMillion),
       "Maximum error of clients' clocks. A node that hears too few peers compares its clock "
       "with the median of at least three clients. It suspects its own clock if this error and "
       "the path delay do not explain the difference."},
  };
}

std::vector<OptionRow> all_rows() {
  std::vector<OptionRow> rows;
  for (auto part :
       {node_rows(), port_rows(), port_tuning_rows(), table_rows(), namespace_rows(),
        clock_source_rows(), clock_bound_rows(), time_service_rows(), clock_output_rows(),
        gossip_rows(), cluster_rows(), connection_rows(), ownership_rows(), auth_rows(),
        probe_rows(), predict_rows(), contention_rows(), operator_rows()}) {
    rows.insert(rows.end(), part.begin(), part.end());
  }
  return rows;
}

}  // namespace

std::span<const OptionSection> option_sections() {
  return kSections;
}

std::span<const OptionRow> option_rows() {
  static const std::vector<OptionRow> rows = all_rows();
  return rows;
}

const OptionRow* find_option(std::string_view name) {
  for (const OptionRow& row : option_rows()) {
    if (row.name == name) return &row;
  }
  return nullptr;
}

}  // namespace driftlock
