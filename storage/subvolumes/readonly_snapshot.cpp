#include "storage/subvolumes/readonly_snapshot.hpp"

#include "storage/disk/descriptor.hpp"
#include "storage/driver_volumes/volumes.hpp"

#include <cstring>
#include <filesystem>
#include <linux/btrfs.h>
#include <linux/btrfs_tree.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <vector>

namespace muster::storage {

namespace {

failure subvolume_failure(const std::string& what, const std::string& directory) {
  return fail(errc::refused, "cannot " + what + " " + directory + ": " + std::strerror(errno));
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

int open_subvolume(const std::string& directory) {
  return ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

}  // namespace

std::optional<subvolume_facts> inspect_subvolume(const std::string& directory) {
  if (const auto found = find_anchor(directory)) {
    const auto state = found->attribute(state_attribute);
    const auto source = found->attribute(source_attribute);
    return subvolume_facts{
        source == "captured" ? state : found->id.name, {}, state, 0, !source.empty()};
  }
  return inspect_btrfs_subvolume(directory);
}

std::optional<std::uint64_t> newest_btrfs_transaction(const std::string& directory) {
  const descriptor it(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  btrfs_ioctl_fs_info_args info{};
  info.flags = BTRFS_FS_INFO_FLAG_GENERATION;
  if (::ioctl(it.fd, BTRFS_IOC_FS_INFO, &info) != 0 || info.generation == 0) return std::nullopt;
  return info.generation;
}

std::optional<subvolume_facts> inspect_btrfs_subvolume(const std::string& directory) {
  const descriptor it(open_subvolume(directory));
  struct stat about{};
  btrfs_ioctl_get_subvol_info_args info{};
  if (it.fd < 0 || ::fstat(it.fd, &about) != 0 || about.st_ino != BTRFS_FIRST_FREE_OBJECTID ||
      ::ioctl(it.fd, BTRFS_IOC_GET_SUBVOL_INFO, &info) < 0)  // it may return 1 on success
    return std::nullopt;
  subvolume_facts facts{text_of_uuid(info.uuid), text_of_uuid(info.parent_uuid),
                        text_of_uuid(info.received_uuid), info.ctransid};
  if (facts.origin.empty()) facts.origin = facts.uuid;
  facts.is_readonly = (info.flags & BTRFS_ROOT_SUBVOL_RDONLY) != 0;
  facts.created = info.otransid;
  facts.committed = info.generation;
  return facts;
}

status create_readonly_snapshot(const std::string& directory, const std::string& as) {
  if (const auto source = clone_source(directory, as)) return capture_checkpoint(*source, as);
  const std::filesystem::path to = as;
  const descriptor from(open_subvolume(directory));
  if (from.fd < 0) return subvolume_failure("open", directory);
  btrfs_ioctl_get_subvol_rootref_args within{};
  if (::ioctl(from.fd, BTRFS_IOC_GET_SUBVOL_ROOTREF, &within) < 0)
    return subvolume_failure("inspect", directory);
  if (within.num_items != 0)
    return fail(errc::refused,
                "there are nested subvolumes in " + directory + ", which a copy would not include");
  const descriptor above(open_subvolume(to.parent_path()));
  if (above.fd < 0) return subvolume_failure("open", to.parent_path());
  btrfs_ioctl_vol_args_v2 args{};
  args.fd = from.fd;
  args.flags = BTRFS_SUBVOL_RDONLY;
  to.filename().string().copy(args.name, BTRFS_SUBVOL_NAME_MAX);
  return ::ioctl(above.fd, BTRFS_IOC_SNAP_CREATE_V2, &args) == 0 ? ok()
                                                                 : subvolume_failure("make", as);
}

status mark_as_received(const std::string& directory) {
  const descriptor it(open_subvolume(directory));
  btrfs_ioctl_get_subvol_info_args info{};
  if (it.fd < 0 || ::ioctl(it.fd, BTRFS_IOC_GET_SUBVOL_INFO, &info) < 0)
    return subvolume_failure("inspect", directory);
  if (!text_of_uuid(info.received_uuid).empty()) return ok();
  btrfs_ioctl_received_subvol_args received{};
  std::memcpy(received.uuid, info.uuid, BTRFS_UUID_SIZE);
  received.stransid = info.ctransid;
  std::uint64_t flags = 0;
  if (::ioctl(it.fd, BTRFS_IOC_SUBVOL_SETFLAGS, &flags) != 0)
    return subvolume_failure("unlock", directory);
  const auto marked = ::ioctl(it.fd, BTRFS_IOC_SET_RECEIVED_SUBVOL, &received) == 0
                          ? ok()
                          : status(subvolume_failure("set the received uuid of", directory));
  flags = BTRFS_SUBVOL_RDONLY;
  return ::ioctl(it.fd, BTRFS_IOC_SUBVOL_SETFLAGS, &flags) == 0
             ? marked
             : subvolume_failure("lock", directory);
}

status drop_subvolume(const std::string& directory) {
  if (find_anchor(directory)) {
    std::error_code failed;
    remove_tree(directory, failed);
    return failed ? fail(errc::refused, "cannot remove " + directory + ": " + failed.message())
                  : ok();
  }
  const std::filesystem::path path = directory;
  const descriptor above(open_subvolume(path.parent_path()));
  btrfs_ioctl_vol_args args{};
  path.filename().string().copy(args.name, BTRFS_PATH_NAME_MAX);
  if (above.fd >= 0 && ::ioctl(above.fd, BTRFS_IOC_SNAP_DESTROY, &args) == 0) return ok();
  return subvolume_failure("remove", directory);
}

void start_btrfs_cleaner(const std::string& directory) {
  ::ioctl(descriptor(open_subvolume(directory)).fd,
          BTRFS_IOC_SYNC);  // if this fails, the cleaner starts later
}

void drop_readonly_snapshots_in(const std::string& directory) {
  std::vector<std::string> all;
  std::error_code failed;
  for (const auto& entry : std::filesystem::directory_iterator(directory, failed))
    if (const auto facts = inspect_subvolume(entry.path()); facts && facts->is_readonly)
      all.push_back(entry.path());
  for (const auto& one : all)
    ignore_error(drop_subvolume(one), "a later call repeats the deletion");
}

}  // namespace muster::storage
