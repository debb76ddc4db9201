#include "hw/os/whole_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cstdio>

#include "hw/os/descriptor.hpp"
#include "hw/os/errno_error.hpp"

namespace driftlock {

Status write_whole_file(const std::string& path, std::string_view bytes, mode_t mode) {
  const std::string draft = path + "." + std::to_string(getpid());
  unlink(draft.c_str());  // a process with the same id may have left it
  const Descriptor file(open(draft.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode));
  for (ssize_t count = 1; file.is_open() && !bytes.empty() && count > 0;) {
    count = write(file.get(), bytes.data(), bytes.size());
    if (count > 0) bytes.remove_prefix(static_cast<std::size_t>(count));
  }
  if (file.is_open() && bytes.empty() && fsync(file.get()) == 0 &&
      std::rename(draft.c_str(), path.c_str()) == 0)
    return done();
  const Error failure = errno_error("cannot write " + path);
  unlink(draft.c_str());
  return failure;
}

}  // namespace driftlock
