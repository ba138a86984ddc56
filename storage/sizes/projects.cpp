#include "storage/disk/descriptor.hpp"
#include "storage/sizes/counts.hpp"

#include <fcntl.h>
#include <linux/dqblk_xfs.h>
#include <linux/fs.h>
#include <linux/quota.h>
#include <sys/ioctl.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace muster::storage::projects {

namespace {

/// Ids of projects that are made here lie in this quarter of all.
constexpr std::uint32_t ours = 1U << 30;
constexpr std::uint32_t quarter = 3U << 30;

long quota(int folder, unsigned what, std::uint32_t id, void* data) {
  return ::syscall(SYS_quotactl_fd, folder, QCMD(what, PRJQUOTA), id, data);
}

std::optional<fsxattr> about(int folder) {
  fsxattr a{};
  return ::ioctl(folder, FS_IOC_FSGETXATTR, &a) == 0 ? std::optional(a) : std::nullopt;
}

bool is_ours(const fsxattr& a) {
  return (a.fsx_xflags & FS_XFLAG_PROJINHERIT) != 0 && (a.fsx_projid & quarter) == ours;
}

/// Nothing counts for it yet. XFS has no record of such a one.
bool is_free(int folder, std::uint32_t id) {
  if_dqblk now{};
  if (quota(folder, Q_GETQUOTA, id, &now) != 0) return errno == ENOENT || errno == ESRCH;
  return now.dqb_curspace == 0 && now.dqb_curinodes == 0 && now.dqb_bhardlimit == 0;
}

result<std::uint32_t> free_id(int folder) {
  constexpr int attempts_max = 100;
  for (int i = 0; i < attempts_max; ++i) {
    std::uint32_t chance = 0;
    if (::getrandom(&chance, sizeof chance, 0) != sizeof chance) break;
    const auto id = (chance & ~quarter) | ours;
    if (is_free(folder, id)) return id;
  }
  return fail(errc::refused, "the file system has no free project quota ID");
}

/// Not in a folder that counts for a project already: it would leave that one.
bool is_possible(int above) {
  fs_quota_statv state{};
  state.qs_version = FS_QSTATV_VERSION1;
  const auto a = about(above);
  return a && (a->fsx_xflags & FS_XFLAG_PROJINHERIT) == 0 &&
         quota(above, Q_XGETQSTATV, 0, &state) == 0 && (state.qs_flags & FS_QUOTA_PDQ_ENFD) != 0;
}

/// What comes into it belongs to the same project.
status make(int above, const std::string& name) {
  if (::mkdirat(above, name.c_str(), 0755) != 0) return system_refuses("cannot create " + name);
  const descriptor it(::openat(above, name.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return assign_project(it.fd, name);
}

bool is_one(int folder) {
  const auto a = about(folder);
  if (!a || !is_ours(*a)) return false;
  const descriptor above(::openat(folder, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  const auto over = about(above.fd);
  return !over || over->fsx_projid != a->fsx_projid;
}

status hold(int folder, std::uint64_t bytes_most) {
  constexpr std::uint64_t block = 1024;
  if_dqblk bound{};
  bound.dqb_bhardlimit = (bytes_most + block - 1) / block;
  bound.dqb_valid = QIF_BLIMITS;
  const auto a = about(folder);
  if (a && quota(folder, Q_SETQUOTA, a->fsx_projid, &bound) == 0) return ok();
  return system_refuses("cannot set a quota on the file system");
}

std::optional<counted_bytes> bytes_in(int folder) {
  constexpr std::uint64_t block = 1024;
  if_dqblk now{};
  const auto a = about(folder);
  if (!a || quota(folder, Q_GETQUOTA, a->fsx_projid, &now) != 0) return std::nullopt;
  return counted_bytes{now.dqb_curspace, now.dqb_bhardlimit * block};
}

}  // namespace

status assign_project(int directory, const std::string& name) {
  const auto id = free_id(directory);
  if (!id) return id.error();
  auto a = about(directory).value_or(fsxattr{});
  a.fsx_projid = *id;
  a.fsx_xflags |= FS_XFLAG_PROJINHERIT;
  if (::ioctl(directory, FS_IOC_FSSETXATTR, &a) == 0) return ok();
  return system_refuses(name + " could not be assigned a project quota ID");
}

const way_to_count way{is_possible, make, is_one, hold, bytes_in};

}  // namespace muster::storage::projects
