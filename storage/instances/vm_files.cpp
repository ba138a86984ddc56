#include "storage/instances/vm_files.hpp"

#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"

#include <cstring>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>

namespace muster::instances::vms {

namespace {

result<int> open_unix_socket(const std::string& directory, const std::string& name, bool listens) {
  constexpr int waiting_max = 128;
  const storage::descriptor above(::open(directory.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  const auto path = "/proc/self/fd/" + std::to_string(above.fd) + "/" + name;
  sockaddr_un at{AF_UNIX, {}};
  path.copy(at.sun_path, sizeof at.sun_path - 1);
  const auto* address = reinterpret_cast<const sockaddr*>(&at);
  storage::descriptor one(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const timeval timeout{10, 0};
  if (listens)
    ::unlink(path.c_str());
  else
    ::setsockopt(one.fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
  if (listens ? ::bind(one.fd, address, sizeof at) != 0 || ::listen(one.fd, waiting_max) != 0
              : ::connect(one.fd, address, sizeof at) != 0)
    return errno_failure((listens ? "listen at " : "reach ") + directory + "/" + name);
  return std::exchange(one.fd, -1);
}

}  // namespace

failure errno_failure(const std::string& what) {
  return fail(errc::refused, "cannot " + what + ": " + std::strerror(errno));
}

result<int> listen_on_unix_socket(const std::string& directory, const std::string& name) {
  return open_unix_socket(directory, name, true);
}

result<int> connect_to_unix_socket(const std::string& directory, const std::string& name) {
  return open_unix_socket(directory, name, false);
}

std::string files_of(const container& c, const std::string& tree) {
  return files_in(container_directory(c.data_dir, c.id) + "/" +
                  (tree.empty() ? tree_name(c, layout::copy) : tree));
}

}  // namespace muster::instances::vms
