#include "src/command/admin/admin_socket.hpp"

#include "src/command/admin/same_service.hpp"

namespace driftlock::cli {

Status open_for(const Settings& settings, const admin::QuestionRow& row, const std::string& line,
                bool lacks_node, AdminLink& link) {
  const bool has_several = settings.admin.starts_with(kRemoteAdmin) && settings.admin.contains(',');
  if (has_several && lacks_node)
    return Error{"nothing was changed: name the node by its id", ErrorCode::kWrongTarget};
  if (has_several && row.effect == admin::Effect::kOrdersOneNode) {
    return Error{
        "nothing was changed: this command is for one node; name it with --admin tls://HOST",
        ErrorCode::kWrongTarget};
  }
  constexpr std::size_t kLineBytesMax = 8192;  // a node closes the connection beyond that
  if (line.size() > kLineBytesMax)
    return Error{"the arguments are too long: a node takes 8 KiB at most", ErrorCode::kUsage};
  // A team's host has a server and a key, but no admin socket.
  Settings way = settings;
  if (row.effect == admin::Effect::kAsksForTeam && lacks_admin(settings) &&
      settings.server_origin != Origin::kDefault)
    way.admin = std::string(kRemoteAdmin) + settings.server;
  if (Status opened = link.open(way); !opened.ok() || !row.is_order()) return opened;
  Status same = check_same_service(settings, link);
  if (same.ok() || same.error().code == ErrorCode::kNoAnswer) return same;
  return Error{"nothing was changed: " + same.error().message, ErrorCode::kWrongTarget};
}

}  // namespace driftlock::cli
