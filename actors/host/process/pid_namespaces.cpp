#include "actors/host/process/pid_namespaces.hpp"

#include <algorithm>
#include <fcntl.h>
#include <linux/nsfs.h>
#include <string>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::host {

std::vector<ino_t> pid_namespaces_of(pid_t pid) {
  constexpr std::size_t depth_max = 32;
  std::vector<ino_t> all;
  int fd = ::open(("/proc/" + std::to_string(pid) + "/ns/pid").c_str(), O_RDONLY | O_CLOEXEC);
  struct stat about{};
  while (fd >= 0 && all.size() < depth_max && ::fstat(fd, &about) == 0) {
    all.push_back(about.st_ino);
    const int above = ::ioctl(fd, NS_GET_PARENT);
    ::close(fd);
    fd = above;
  }
  if (fd >= 0) ::close(fd);
  return all;
}

bool is_in_pid_namespace(pid_t pid, const std::vector<ino_t>& namespaces) {
  struct stat about{};
  return ::stat(("/proc/" + std::to_string(pid) + "/ns/pid").c_str(), &about) == 0 &&
         std::ranges::count(namespaces, about.st_ino) != 0;
}

}  // namespace muster::host
