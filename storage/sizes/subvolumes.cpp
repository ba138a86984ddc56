#include "storage/sizes/counts.hpp"

#include <linux/btrfs.h>
#include <linux/btrfs_tree.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statfs.h>

namespace muster::storage::subvolumes {

namespace {

constexpr std::uint64_t no_bound = ~0ULL;

/// A record of the quota groups; each subvolume has one under its own id.
template <class Record>
std::optional<Record> record_of(int folder, std::uint64_t group, std::uint32_t type) {
  btrfs_ioctl_search_args all{};
  auto& key = all.key;
  key.tree_id = BTRFS_QUOTA_TREE_OBJECTID;
  key.min_type = key.max_type = type;
  key.min_offset = key.max_offset = group;
  key.max_transid = ~0ULL;
  key.nr_items = 1;
  if (::ioctl(folder, BTRFS_IOC_TREE_SEARCH, &all) != 0 || key.nr_items == 0) return std::nullopt;
  Record found;
  std::memcpy(&found, all.buf + sizeof(btrfs_ioctl_search_header), sizeof found);
  return found;
}

bool is_possible(int above) {
  struct statfs on{};
  return ::fstatfs(above, &on) == 0 && static_cast<std::uint64_t>(on.f_type) == BTRFS_SUPER_MAGIC;
}

status make(int above, const std::string& name) {
  btrfs_ioctl_vol_args args{};
  name.copy(args.name, BTRFS_PATH_NAME_MAX);
  if (::ioctl(above, BTRFS_IOC_SUBVOL_CREATE, &args) == 0) return ok();
  return system_refuses("cannot create the subvolume " + name);
}

status make_like(int other, int above, const std::string& name) {
  btrfs_ioctl_get_subvol_rootref_args within{};
  if (::ioctl(other, BTRFS_IOC_GET_SUBVOL_ROOTREF, &within) != 0 || within.num_items != 0)
    return fail(errc::refused, "its nested subvolumes would not be copied");
  btrfs_ioctl_vol_args_v2 args{};
  args.fd = other;
  name.copy(args.name, BTRFS_SUBVOL_NAME_MAX);
  if (::ioctl(above, BTRFS_IOC_SNAP_CREATE_V2, &args) == 0) return ok();
  return system_refuses("cannot create the subvolume " + name);
}

bool is_one(int folder) {
  struct stat about{};
  return is_possible(folder) && ::fstat(folder, &about) == 0 &&
         about.st_ino == BTRFS_FIRST_FREE_OBJECTID;
}

/// Counting begins with the first that is held to a size.
status hold(int folder, std::uint64_t bytes_most) {
  btrfs_ioctl_qgroup_limit_args args{};
  args.lim.flags = BTRFS_QGROUP_LIMIT_MAX_RFER;
  args.lim.max_rfer = bytes_most == 0 ? no_bound : bytes_most;
  if (::ioctl(folder, BTRFS_IOC_QGROUP_LIMIT, &args) == 0) return ok();
  if (bytes_most == 0) return ok();
  btrfs_ioctl_quota_ctl_args begin{};
  begin.cmd = BTRFS_QUOTA_CTL_ENABLE;
  if (::ioctl(folder, BTRFS_IOC_QUOTA_CTL, &begin) != 0)
    return system_refuses("cannot enable btrfs quotas");
  if (::ioctl(folder, BTRFS_IOC_QGROUP_LIMIT, &args) == 0) return ok();
  return system_refuses("cannot set the btrfs quota");
}

std::optional<counted_bytes> bytes_in(int folder) {
  btrfs_ioctl_ino_lookup_args it{};  // tells the id of the tree that it lies in
  it.objectid = BTRFS_FIRST_FREE_OBJECTID;
  if (::ioctl(folder, BTRFS_IOC_INO_LOOKUP, &it) != 0) return std::nullopt;
  const auto now = record_of<btrfs_qgroup_info_item>(folder, it.treeid, BTRFS_QGROUP_INFO_KEY);
  if (!now) return std::nullopt;
  const auto held = record_of<btrfs_qgroup_limit_item>(folder, it.treeid, BTRFS_QGROUP_LIMIT_KEY);
  const bool is_held =
      held && (held->flags & BTRFS_QGROUP_LIMIT_MAX_RFER) != 0 && held->max_rfer != no_bound;
  return counted_bytes{now->rfer, is_held ? held->max_rfer : 0};
}

}  // namespace

const way_to_count way{
    is_possible, make, is_one, hold, bytes_in, make_like, {"btrfs", "qgroup", "clear-stale"}};

}  // namespace muster::storage::subvolumes
