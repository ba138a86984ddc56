#include "storage/log/log_disk.hpp"

#include "storage/disk/log_pace.hpp"

#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <unistd.h>

namespace muster::storage {

namespace fs = std::filesystem;

log_disk& log_disk::here() {
  static log_disk one;
  return one;
}

result<int> log_disk::take(const std::string& folder) {
  std::error_code failed;
  fs::create_directories(folder, failed);
  if (failed) return fail(errc::refused, "cannot create " + folder + ": " + failed.message());
  const int fd = ::open((folder + "/LOCK").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) return fail(errc::refused, "cannot open " + folder + ": " + std::strerror(errno));
  struct flock wanted{};
  wanted.l_type = F_WRLCK;
  if (::fcntl(fd, F_OFD_SETLK, &wanted) == 0) return fd;
  ::close(fd);
  return fail(errc::refused, "another musterd is already running on " + folder);
}

std::vector<std::string> log_disk::names_in(const std::string& folder) {
  std::vector<std::string> names;
  std::error_code none;
  for (const auto& f : fs::directory_iterator(folder, none)) names.push_back(f.path().filename());
  return names;
}

result<file_content> log_disk::read(const std::string& path) { return file_content::open(path); }

int log_disk::open(const std::string& path, int flags) {
  return ::open(path.c_str(), flags | O_CLOEXEC, 0600);
}

ssize_t log_disk::write(int file, std::string_view bytes, std::size_t offset) {
  return ::pwrite(file, bytes.data(), bytes.size(), static_cast<off_t>(offset));
}

int log_disk::sync(int file) { return ::fsync(file); }
int log_disk::write_back(int file, std::size_t from, std::size_t bytes) {
  const int failed = is_log_busy() ? write_between_syncs(file, from, bytes) : 0;
  if (failed != 0) errno = failed;
  return failed == 0 ? 0 : -1;
}
void log_disk::close(int file) { ::close(file); }
int log_disk::remove(const std::string& path) { return ::unlink(path.c_str()); }

}  // namespace muster::storage
