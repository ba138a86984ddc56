#include "storage/differences/file_metadata.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <dirent.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <sys/xattr.h>
#include <unistd.h>

namespace muster::storage {

namespace {

/// Returns whether an extended attribute is copied to replicas. SELinux labels are not, as they are
/// specific to each host. Neither are btrfs properties, nor the duplicates of ACLs that XFS
/// exposes.
bool is_replicated_attribute(std::string_view attribute) {
  return attribute != "security.selinux" && !attribute.starts_with("trusted.SGI_") &&
         !attribute.starts_with("btrfs.");
}

std::optional<std::vector<std::string>> attribute_names(const std::string& path) {
  std::vector<std::string> all;
  auto size = ::listxattr(path.c_str(), nullptr, 0);
  if (size == 0 || (size < 0 && errno == ENOTSUP)) return all;
  std::string names(XATTR_LIST_MAX, '\0');
  size = ::listxattr(path.c_str(), names.data(), names.size());
  if (size < 0) return std::nullopt;
  for (std::size_t at = 0; at < static_cast<std::size_t>(size); at = names.find('\0', at) + 1)
    if (is_replicated_attribute(&names[at])) all.emplace_back(&names[at]);
  return all;
}

}  // namespace

std::string path_of_descriptor(int fd) { return "/proc/self/fd/" + std::to_string(fd); }

std::optional<file_metadata> metadata_of(int fd, const struct stat& about) {
  file_metadata facts{
      about.st_mode,
      about.st_uid,
      about.st_gid,
      S_ISREG(about.st_mode) ? static_cast<std::uint64_t>(about.st_size) : about.st_rdev,
      static_cast<std::uint64_t>(about.st_mtim.tv_sec),
      static_cast<std::uint64_t>(about.st_mtim.tv_nsec)};
  std::array<char, XATTR_SIZE_MAX> value;
  if (S_ISLNK(about.st_mode)) {
    const auto size = ::readlinkat(fd, "", value.data(), value.size());
    if (size < 0) return std::nullopt;
    facts.target.assign(value.data(), static_cast<std::size_t>(size));
  }
  const auto path = path_of_descriptor(fd);
  const auto names = attribute_names(path);
  if (!names) return std::nullopt;
  for (const auto& name : *names) {
    const auto size = ::getxattr(path.c_str(), name.c_str(), value.data(), value.size());
    if (size < 0 && errno != ENODATA) return std::nullopt;
    if (size >= 0) facts.attributes[name].assign(value.data(), static_cast<std::size_t>(size));
  }
  return facts;
}

/// Sets the owner before the other metadata, because chown clears capabilities and set-user-id
/// bits.
bool apply_metadata(int fd, const file_metadata& facts) {
  if (::fchownat(fd, "", static_cast<uid_t>(facts.user), static_cast<gid_t>(facts.group),
                 AT_EMPTY_PATH) != 0)
    return false;
  const auto path = path_of_descriptor(fd);
  const auto has = attribute_names(path);
  if (!has) return false;
  for (const auto& name : *has)
    if (!facts.attributes.contains(name) && ::removexattr(path.c_str(), name.c_str()) != 0)
      return false;
  for (const auto& [name, value] : facts.attributes)
    if (::setxattr(path.c_str(), name.c_str(), value.data(), value.size(), 0) != 0) return false;
  if (!S_ISLNK(facts.mode) && ::chmod(path.c_str(), facts.mode & ALLPERMS) != 0) return false;
  const timespec times[]{
      {0, UTIME_OMIT}, {static_cast<time_t>(facts.written_s), static_cast<long>(facts.written_ns)}};
  return ::utimensat(AT_FDCWD, path.c_str(), times, 0) == 0;
}

void write_metadata(frame_writer& to, const file_metadata& facts) {
  to.number(facts.mode).number(facts.user).number(facts.group).number(facts.size);
  to.number(facts.written_s).number(facts.written_ns).text(facts.target);
  to.number(facts.attributes.size());
  for (const auto& [name, value] : facts.attributes) to.text(name).text(value);
}

file_metadata read_metadata(frame_reader& from) {
  file_metadata facts{from.number(), from.number(), from.number(),           from.number(),
                      from.number(), from.number(), std::string(from.text())};
  for (auto left = from.number(); left != 0 && from.is_good(); --left) {
    auto& value = facts.attributes[std::string(from.text())];
    value = from.text();
  }
  return facts;
}

std::optional<std::vector<std::string>> names_in_directory(int directory) {
  std::vector<std::string> all;
  DIR* const open = ::opendir(path_of_descriptor(directory).c_str());
  if (!open) return std::nullopt;
  for (errno = 0; const dirent* one = ::readdir(open); errno = 0)
    if (const std::string_view name = one->d_name; name != "." && name != "..")
      all.emplace_back(name);
  const int why = errno;
  ::closedir(open);
  errno = why;
  if (why != 0) return std::nullopt;
  std::sort(all.begin(), all.end());
  return all;
}

}  // namespace muster::storage
