// `driftlock cluster etcd`: renews this node's certificate, joins the cluster's own etcd if
// necessary, and becomes the program etcd. The unit driftlock-etcd runs it.
// `driftlock cluster compact`: frees the space of that etcd.
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <filesystem>
#include <nlohmann/json.hpp>
#include <thread>

#include "hw/os/descriptor.hpp"
#include "hw/os/errno_error.hpp"
#include "hw/os/whole_file.hpp"
#include "hw/tls/certificates.hpp"
#include "src/command/settings.hpp"
#include "src/command/setup/cluster_plan.hpp"
#include "src/command/setup/etcd_release.hpp"
#include "src/command/words.hpp"
#include "src/node/etcd/etcd_coordinator.hpp"

namespace driftlock::cli {
namespace {

using EtcdFlags = std::vector<std::string>;

constexpr std::time_t kCertificateLifeS = std::time_t{3650} * 86'400;

// The running node may read the file at any time.
Status replace_pem(const std::string& path, const Result<std::string>& pem) {
  return pem.ok() ? write_whole_file(path, pem.value(), S_IRUSR | S_IWUSR) : pem.error();
}

Status renew_certificate(const Options::Cluster& options) {
  const OwnEtcd etcd(options);
  const Result<std::string> authority = etcd.read_authority();
  if (!authority.ok()) return authority.error();
  if (Status written = replace_pem(etcd.tls().authorities, certificate_in(authority.value()));
      !written.ok())
    return written;
  return replace_pem(etcd.tls().certificate,
                     issue_identity(authority.value(), {options.peer_address},
                                    std::time(nullptr) + kCertificateLifeS));
}

// Decides how the member starts: with its data, as a founder, or as a new member of a running etcd.
class MemberStart {
 public:
  MemberStart(const Options::Cluster& options, std::vector<std::string> endpoints)
      : etcd_(options),
        alone_file_(options.etcd_directory + "/alone"),
        others_(std::move(endpoints)) {
    std::erase(others_, etcd_.client_url());
  }

  // No flags: etcd has enough members without this node. After an Error, try again.
  [[nodiscard]] Result<EtcdFlags> decide() {
    const bool has_data = etcd_.has_data();
    if (unlink(alone_file_.c_str()) == 0 && has_data) return EtcdFlags{"--force-new-cluster"};
    const EtcdFlags resume{"--initial-cluster-state=existing"};
    const Result<EtcdMembers> members = list_members();
    if (!members.ok()) return has_data ? resume : found(members.error());
    const auto own = std::ranges::find(members.value(), etcd_.peer_url(), &EtcdMember::peer_url);
    if (own == members->end()) return join(members.value());
    if (!own->client_url.empty()) return has_data ? resume : join(members.value());
    // Only a founder has a name before its first start. Two late founders that start as joiners
    // would wait for each other's version, and neither would answer.
    if (Result<EtcdFlags> late = found(Error{}); late.ok() && !own->name.empty()) return late;
    return flags_among(members.value());
  }

 private:
  // After a recovery from the loss of the majority, the lost members still list each other. So a
  // list without this member counts more than the others.
  [[nodiscard]] Result<EtcdMembers> list_members() {
    Result<EtcdMembers> first = membership_.list(others_);
    if (!first.ok() || !etcd_.has_data()) return first;
    const auto lacks_this = [this](const Result<EtcdMembers>& members) {
      return members.ok() &&
             std::ranges::count(members.value(), etcd_.peer_url(), &EtcdMember::peer_url) == 0;
    };
    if (lacks_this(first)) return first;
    for (const std::string& other : others_) {
      if (Result<EtcdMembers> members = membership_.list({other}); lacks_this(members))
        return members;
    }
    return membership_.list(others_);
  }

  [[nodiscard]] Result<EtcdFlags> found(const Error& silence) const {
    const std::vector<std::string> founders = etcd_.founders();
    if (founders.empty()) return silence;
    if (std::ranges::count(founders, etcd_.name() + "=" + etcd_.peer_url()) == 0)
      return Error{etcd_.founders_file() + " does not list this node, and " + silence.message};
    return EtcdFlags{"--initial-cluster-state=new", "--initial-cluster=" + joined(founders, ",")};
  }

  // The node's former member goes first, since etcd admits no member while another one is silent.
  [[nodiscard]] Result<EtcdFlags> join(const EtcdMembers& members) {
    std::size_t count = members.size();
    for (const EtcdMember& former : members) {
      if (former.name != etcd_.name() && former.peer_url != etcd_.peer_url()) continue;
      if (membership_.answers(former))
        return Error{"the member " + former.name + " still runs at " + former.client_url +
                     "; stop driftlock-etcd there"};
      if (const Result<EtcdMembers> left = membership_.remove(former); !left.ok())
        return Error{"etcd keeps this node's former member: " + left.error().message};
      --count;
    }
    if (count >= OwnEtcd::kMembersMax) return EtcdFlags();
    const Result<EtcdMembers> all = membership_.add_learner(etcd_.peer_url());
    if (!all.ok())
      return Error{"etcd admits a member only while all its members run and vote: " +
                   all.error().message};
    // A majority has just confirmed that any data here belongs to no member.
    std::error_code failed;
    std::filesystem::remove(etcd_.founders_file(), failed);
    if (!failed) std::filesystem::remove_all(etcd_.data_directory() + "/member", failed);
    if (failed) return Error{etcd_.data_directory() + ": " + failed.message()};
    return flags_among(all.value());
  }

  [[nodiscard]] EtcdFlags flags_among(const EtcdMembers& members) const {
    std::vector<std::string> all;
    for (const EtcdMember& each : members)
      all.push_back((each.peer_url == etcd_.peer_url() ? etcd_.name() : each.id) + "=" +
                    each.peer_url);
    return {"--initial-cluster-state=existing", "--initial-cluster=" + joined(all, ",")};
  }

  OwnEtcd etcd_;
  std::string alone_file_;
  std::vector<std::string> others_;
  EtcdMembership membership_{etcd_};
};

// A machine may get a new source address after its certificate was issued. The check of that
// address would keep nobody out, since every node can issue certificates. etcd 3.6 has renamed the
// flag, and 3.7 knows only the new name.
std::string flag_for_any_source() {
  return std::string(is_older_release(installed_etcd_release(), "3.6") ? "--experimental-" : "--") +
         "peer-skip-client-san-verification";
}

// Returns only after a failure. The environment is empty, since ETCD_* may describe another etcd.
Error become_etcd(const OwnEtcd& etcd, EtcdFlags words) {
  words.insert(
      words.begin(),
      {"etcd", "--name=" + etcd.name(), "--data-dir=" + etcd.data_directory(),
       "--listen-client-urls=" + etcd.client_url(), "--advertise-client-urls=" + etcd.client_url(),
       "--listen-peer-urls=" + etcd.peer_url(), "--initial-advertise-peer-urls=" + etcd.peer_url(),
       "--initial-cluster-token=driftlock", "--quota-backend-bytes=2147483648",
       "--auto-compaction-retention=1h", "--snapshot-count=10000", "--pre-vote", "--logger=zap",
       "--log-level=warn", "--election-timeout=" + std::to_string(etcd.election_ms()),
       "--heartbeat-interval=" + std::to_string(etcd.heartbeat_ms())});
  for (const std::string side : {"--", "--peer-"}) {
    words.insert(
        words.end(),
        {side + "client-cert-auth", side + "trusted-ca-file=" + etcd.tls().authorities,
         side + "cert-file=" + etcd.tls().certificate, side + "key-file=" + etcd.tls().key});
  }
  std::string on_arm = kEtcdVariable;
  const std::array<char*, 2> environment{on_arm.data(), nullptr};
  words.push_back(flag_for_any_source());
  std::vector<char*> arguments;
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  execvpe("etcd", arguments.data(), environment.data());
  return errno_error("cannot run etcd, which is in Debian's package etcd-server");
}

Status run_member(const Options& options, const EtcdOptions& client, const Report& report) {
  const OwnEtcd etcd(options.cluster);
  const std::string& directory = options.cluster.etcd_directory;
  mkdir(directory.c_str(), 0700);
  const Descriptor lock(open(directory.c_str(), O_RDONLY | O_DIRECTORY));  // etcd inherits it
  struct stat status {};
  if (!lock.is_open() || fstat(lock.get(), &status) != 0) return errno_error(directory);
  if (status.st_uid != geteuid())
    return Error{directory + " belongs to another user: run `systemctl start driftlock-etcd`"};
  if (flock(lock.get(), LOCK_EX | LOCK_NB) != 0)
    return Error{"a member of etcd already runs in " + directory};
  chmod(etcd.data_directory().c_str(), 0700);  // as etcd demands
  if (Status renewed = renew_certificate(options.cluster); !renewed.ok()) return renewed;
  MemberStart start(options.cluster, client.endpoints);
  Result<EtcdFlags> flags = start.decide();
  for (; !flags.ok(); flags = start.decide()) {
    report.note("waiting to join: " + flags.error().message);
    std::this_thread::sleep_for(std::chrono::seconds(2));
  }
  if (!flags->empty()) return become_etcd(etcd, flags.value());
  report.note("etcd has enough members, so this node only needs its certificate");
  return done();
}

Status compact(const Options& options, const EtcdOptions& client, const Report& report) {
  if (access(client.tls.key.c_str(), R_OK) != 0)
    return errno_error("run this as root on a node: cannot read " + client.tls.key);
  EtcdMembership etcd{OwnEtcd(options.cluster)};
  const Result<EtcdMembers> members = etcd.list(client.endpoints);
  if (!members.ok()) return members.error();
  if (Status freed = etcd.free_space(members.value()); !freed.ok()) return freed;
  report.result({{"compacted", members->size()}},
                "etcd has dropped its history, and accepts writes");
  return done();
}

using EtcdAction = Status (*)(const Options&, const EtcdOptions&, const Report&);

Status act_on_own_etcd(EtcdAction action, const std::string& config, const Report& report) {
  Options options = default_options();
  if (const auto wrong = read_options_file(options, config); !wrong.empty())
    return Error{joined(wrong, "; ")};
  if (!OwnEtcd(options.cluster).is_used())
    return Error{config + " has no cluster.etcd_authority_file, so this node runs no etcd"};
  const Result<EtcdOptions> client = etcd_options(options.cluster);
  return client.ok() ? action(options, client.value(), report) : client.error();
}

void add_action(CommandSyntax& line, EtcdAction action) {
  const auto config = std::make_shared<std::string>("/etc/driftlock/driftlockd.toml");
  line.option("--node-config", *config, "the node's file [/etc/driftlock/driftlockd.toml]");
  line.runs([config, action](const Settings&, const Report& report) -> int {
    const Status ran = act_on_own_etcd(action, *config, report);
    return ran.ok() ? kExitOk : report.fail(kExitUsage, "etcd", ran.error().message);
  });
}

}  // namespace

void add_etcd_commands(CommandSyntax& cluster) {
  add_action(
      cluster.command("etcd", "run this node's member of the cluster's own etcd, as its unit does"),
      run_member);
  add_action(cluster.command("compact", "free the space of the cluster's own etcd"), compact);
}

}  // namespace driftlock::cli
