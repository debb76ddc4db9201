#include "src/node/state/left_kept.hpp"

#include "src/node/state/kept_file_io.hpp"
#include "src/node/state/state_file.hpp"

namespace driftlock {
namespace {

constexpr const char* kLeftKeptName = "kept-at-stop";

}  // namespace

Result<std::vector<std::string>> read_left_kept(const std::string& directory) {
  const Result<cluster::KeptContent> content = read_kept_file(directory, kLeftKeptName);
  if (!content.ok()) return content.error();
  return content->records;
}

Status write_left_kept(const std::string& directory, std::vector<std::string> records) {
  cluster::KeptContent content;
  content.records = std::move(records);
  return replace_file(directory, kLeftKeptName, cluster::encode(content), 0600);
}

void remove_left_kept(const std::string& directory) {
  remove_kept_file(directory, kLeftKeptName);
}

Status adopt_left_kept(const std::string& directory) {
  const Result<std::vector<std::string>> left = read_left_kept(directory);
  if (!left.ok()) return left.error();
  if (Status merged = merge_into_kept_file(directory, left.value()); !merged.ok()) return merged;
  remove_left_kept(directory);
  return done();
}

}  // namespace driftlock
