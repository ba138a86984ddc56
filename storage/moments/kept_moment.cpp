#include "storage/moments/kept_moment.hpp"

#include "storage/disk/descriptor.hpp"

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <linux/btrfs.h>
#include <linux/btrfs_tree.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <vector>

namespace muster::storage {

namespace {

failure cannot(const std::string& what, const std::string& folder) {
  return fail(errc::refused, "cannot " + what + " " + folder + ": " + std::strerror(errno));
}

/// Formats a UUID. Returns an empty string for the null UUID.
std::string text_of_uuid(const std::uint8_t* bytes) {
  constexpr const char* digits = "0123456789abcdef";
  std::string text;
  for (int i = 0; i < BTRFS_UUID_SIZE; ++i) {
    text += digits[bytes[i] >> 4];
    text += digits[bytes[i] & 15];
  }
  return text.find_first_not_of('0') == std::string::npos ? std::string{} : text;
}

int open_subvolume(const std::string& folder) {
  return ::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

}  // namespace

std::optional<subvolume_facts> look_at_subvolume(const std::string& folder) {
  const descriptor it(open_subvolume(folder));
  struct stat about{};
  btrfs_ioctl_get_subvol_info_args info{};
  if (it.fd < 0 || ::fstat(it.fd, &about) != 0 || about.st_ino != BTRFS_FIRST_FREE_OBJECTID ||
      ::ioctl(it.fd, BTRFS_IOC_GET_SUBVOL_INFO, &info) < 0)  // success may also return 1
    return std::nullopt;
  subvolume_facts facts{text_of_uuid(info.uuid), text_of_uuid(info.parent_uuid),
                        text_of_uuid(info.received_uuid), info.ctransid};
  if (facts.origin.empty()) facts.origin = facts.uuid;
  facts.is_kept = (info.flags & BTRFS_ROOT_SUBVOL_RDONLY) != 0;
  return facts;
}

status keep_moment(const std::string& folder, const std::string& as) {
  const std::filesystem::path to = as;
  const descriptor from(open_subvolume(folder));
  if (from.fd < 0) return cannot("open", folder);
  btrfs_ioctl_get_subvol_rootref_args within{};
  if (::ioctl(from.fd, BTRFS_IOC_GET_SUBVOL_ROOTREF, &within) < 0) return cannot("inspect", folder);
  if (within.num_items != 0)
    return fail(errc::refused,
                "there are nested subvolumes in " + folder + ", which a copy would not include");
  const descriptor above(open_subvolume(to.parent_path()));
  if (above.fd < 0) return cannot("open", to.parent_path());
  btrfs_ioctl_vol_args_v2 args{};
  args.fd = from.fd;
  args.flags = BTRFS_SUBVOL_RDONLY;
  to.filename().string().copy(args.name, BTRFS_SUBVOL_NAME_MAX);
  return ::ioctl(above.fd, BTRFS_IOC_SNAP_CREATE_V2, &args) == 0 ? ok() : cannot("make", as);
}

status mark_as_received(const std::string& folder) {
  const descriptor it(open_subvolume(folder));
  btrfs_ioctl_get_subvol_info_args info{};
  if (it.fd < 0 || ::ioctl(it.fd, BTRFS_IOC_GET_SUBVOL_INFO, &info) < 0)
    return cannot("inspect", folder);
  if (!text_of_uuid(info.received_uuid).empty()) return ok();
  btrfs_ioctl_received_subvol_args received{};
  std::memcpy(received.uuid, info.uuid, BTRFS_UUID_SIZE);
  received.stransid = info.ctransid;
  std::uint64_t flags = 0;
  if (::ioctl(it.fd, BTRFS_IOC_SUBVOL_SETFLAGS, &flags) != 0) return cannot("unlock", folder);
  const auto marked = ::ioctl(it.fd, BTRFS_IOC_SET_RECEIVED_SUBVOL, &received) == 0
                          ? ok()
                          : status(cannot("set the received uuid of", folder));
  flags = BTRFS_SUBVOL_RDONLY;
  return ::ioctl(it.fd, BTRFS_IOC_SUBVOL_SETFLAGS, &flags) == 0 ? marked : cannot("lock", folder);
}

status drop_subvolume(const std::string& folder) {
  const std::filesystem::path path = folder;
  const descriptor above(open_subvolume(path.parent_path()));
  btrfs_ioctl_vol_args args{};
  path.filename().string().copy(args.name, BTRFS_PATH_NAME_MAX);
  if (above.fd >= 0 && ::ioctl(above.fd, BTRFS_IOC_SNAP_DESTROY, &args) == 0) return ok();
  return cannot("remove", folder);
}

void drop_moments_in(const std::string& folder) {
  std::vector<std::string> all;
  std::error_code failed;
  for (const auto& entry : std::filesystem::directory_iterator(folder, failed))
    if (const auto facts = look_at_subvolume(entry.path()); facts && facts->is_kept)
      all.push_back(entry.path());
  // a failure is retried on a later call
  for (const auto& one : all) (void)drop_subvolume(one).ok();
}

}  // namespace muster::storage
