#include "storage/subvolumes/send_stream.hpp"

#include "storage/disk/descriptor.hpp"
#include "storage/disk/disk_job.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/subvolumes/hole_filter.hpp"

#include <array>
#include <atomic>
#include <cstring>
#include <fcntl.h>
#include <linux/btrfs.h>
#include <sys/ioctl.h>

namespace muster::storage {

namespace {

failure send_failure(const std::string& what, const std::string& directory) {
  return fail(errc::refused, "cannot " + what + " " + directory + ": " + std::strerror(errno));
}

status run_send_ioctl(const std::string& snapshot, const std::string& parent, int to) {
  constexpr int flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
  const descriptor it(::open(snapshot.c_str(), flags));
  if (it.fd < 0) return send_failure("open", snapshot);
  btrfs_ioctl_send_args args{};
  args.send_fd = to;
  btrfs_ioctl_get_subvol_info_args base{};
  if (!parent.empty()) {
    const descriptor other(::open(parent.c_str(), flags));
    if (other.fd < 0 || ::ioctl(other.fd, BTRFS_IOC_GET_SUBVOL_INFO, &base) < 0)
      return send_failure("inspect", parent);
    args.parent_root = base.treeid;
    args.clone_sources = &base.treeid;
    args.clone_sources_count = 1;
    auto with_holes = args;
    with_holes.flags = BTRFS_SEND_FLAG_VERSION;
    with_holes.version = 2;
    if (::ioctl(it.fd, BTRFS_IOC_SEND, &with_holes) == 0) return ok();
    // A kernel that lacks this version refuses the request before it writes anything.
    if (errno != EINVAL && errno != EPROTO && errno != EOPNOTSUPP)
      return send_failure("send", snapshot);
  }
  return ::ioctl(it.fd, BTRFS_IOC_SEND, &args) == 0 ? ok() : send_failure("send", snapshot);
}

status copy_without_zeros(const descriptor& from, int to) {
  std::string part(1U << 18, '\0');
  hole_filter filter;
  for (;;) {
    const auto n = ::read(from.fd, part.data(), part.size());
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return send_failure("read", "the send stream");
    if (n == 0)
      return filter.is_complete() ? ok() : fail(errc::corrupt, "the send stream is truncated");
    const auto out = filter.feed({part.data(), static_cast<std::size_t>(n)});
    MUSTER_TRY(out);
    if (!write_all(to, *out)) return send_failure("write", "the send stream");
  }
}

}  // namespace

status send_subvolume(const std::string& snapshot, const std::string& parent, int to) {
  if (parent.empty()) return run_send_ioctl(snapshot, parent, to);  // a full stream skips holes
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return send_failure("create a pipe for", snapshot);
  static std::atomic<std::uint64_t> streams_begun = 0;  // several members may get one snapshot
  disk_job kernel("sending " + snapshot + ", stream " + std::to_string(++streams_begun),
                  std::bind_front(run_send_ioctl, snapshot, parent, ends[1]), ends[1]);
  ::close(ends[1]);
  auto copied = copy_without_zeros(descriptor(ends[0]), to);
  auto sent = kernel.wait(std::chrono::seconds(10));
  // A failure of the kernel truncates the stream, and a failed copy makes the kernel fail.
  return sent || (!copied && copied.error().code != errc::corrupt) ? copied : sent;
}

}  // namespace muster::storage
