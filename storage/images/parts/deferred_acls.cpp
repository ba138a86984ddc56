#include "storage/images/parts/deferred_acls.hpp"

#include "storage/disk/descriptor.hpp"

#include <archive.h>

#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

namespace muster::storage {

status deferred_acls::add(archive_entry* entry) {
  constexpr std::size_t bytes_max = 256U << 20;
  if (const auto type = archive_entry_filetype(entry);
      type != AE_IFREG && type != AE_IFDIR && type != AE_IFIFO)
    return ok();
  const char* name = nullptr;
  const void* value = nullptr;
  std::size_t size = 0;
  archive_entry_xattr_reset(entry);
  while (archive_entry_xattr_next(entry, &name, &value, &size) == ARCHIVE_OK) {
    if (!std::string_view(name).starts_with("system.posix_acl_")) continue;
    acls_.push_back({archive_entry_pathname(entry), name, {static_cast<const char*>(value), size}});
    bytes_ += sizeof(acl) + acls_.back().path.size() + acls_.back().attribute.size() + size;
  }
  if (bytes_ <= bytes_max) return ok();
  return fail(errc::too_large, "the ACLs in the archive exceed the limit of 256 MiB");
}

status deferred_acls::apply() const {
  open_how how{};
  how.flags = O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC;
  how.resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS;
  for (const auto& [path, attribute, value] : acls_) {
    const descriptor file(
        static_cast<int>(::syscall(SYS_openat2, AT_FDCWD, path.c_str(), &how, sizeof how)));
    if (file.fd < 0 || ::fsetxattr(file.fd, attribute.c_str(), value.data(), value.size(), 0) != 0)
      return fail(errc::refused, "Failed to restore the ACL of " + path + ": " +
                                     std::strerror(errno) +
                                     "; check the archive, and that the pool supports POSIX ACLs");
  }
  return ok();
}

}  // namespace muster::storage
