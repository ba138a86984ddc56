#include "storage/differences/difference.hpp"

#include "storage/differences/steps.hpp"
#include "storage/disk/descriptor.hpp"

#include <algorithm>
#include <chrono>
#include <deque>
#include <linux/fs.h>
#include <sys/ioctl.h>

namespace muster::storage {

namespace {

using namespace std::chrono_literals;
using std::chrono::steady_clock;
constexpr auto keepalive_interval = 5s;
constexpr auto pause_time_max = 3s;
constexpr std::uint64_t pause_bytes_max = 2ULL << 30;
/// If fewer bytes and fewer files than these have changed, the instance is paused for the final
/// scan without another scan while it runs.
constexpr std::uint64_t little_bytes = 32U << 20;
constexpr std::uint64_t few_files = 500;
constexpr int passes_max = 4;
constexpr std::uint64_t clone_bytes_min = 256U << 10;
/// The most files that are cloned during a pause. Each clone holds a file descriptor.
constexpr std::size_t cloned_files_max = 400;

int open_scratch(const std::string& directory) {
  return ::open(directory.c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
}

bool shares_blocks(const std::string& directory) {
  const descriptor one(open_scratch(directory));
  const descriptor other(open_scratch(directory));
  return ::ioctl(one.fd, FICLONE, other.fd) == 0;
}

failure too_busy(const std::string& what) {
  return fail(errc::refused, "the instance would be paused for too long, because " + what +
                                 ": move it to a storage pool of type btrfs");
}

result<bool> scan_all(const std::vector<scan_root>& trees, tree_list& list,
                      const scan_options& how) {
  bool has_read = false;
  for (const auto& tree : trees) {
    const auto read = scan_tree(tree, list.trees[tree.name], how);
    MUSTER_TRY(read);
    has_read = has_read || *read;
  }
  return has_read;
}

/// The final scan, which runs while writers are paused, and buffers the differences in an unnamed
/// file. Where the file system supports reflinks, large files are only cloned during the pause, and
/// compared afterwards.
class buffered_pass {
public:
  explicit buffered_pass(std::string scratch)
      : scratch_(std::move(scratch)), kept_(open_scratch(scratch_)), steps_(sink_of(kept_.fd)) {}

  status find(const std::vector<scan_root>& trees, tree_list& list, bool shares) {
    const auto end = steady_clock::now() + pause_time_max;
    scan_options how{&steps_, list.seed};
    how.skips_writeback = true;
    how.keep_going = [&]() -> status {
      if (!steps_.is_good()) return fail(errc::unavailable, "cannot write to " + scratch_);
      return steady_clock::now() < end ? ok() : too_busy("its changes were not read within 3 s");
    };
    if (shares)
      how.defer_blocks = [this](int fd, listed_file& listed) { return share(fd, listed); };
    MUSTER_TRY(scan_all(trees, list, how));
    steps_.flush();
    return how.keep_going();
  }

  status write_steps(const scan_options& how) {
    for (const auto& one : shared_) {
      MUSTER_TRY(write_up_to(one.at, *how.to));
      MUSTER_TRY(scan_blocks(one.copy.fd, *one.listed, how));
    }
    return write_up_to(kept_bytes(), *how.to);
  }

private:
  struct shared_file {
    explicit shared_file(int fd) : copy(fd) {}
    descriptor copy;
    listed_file* listed = nullptr;
    std::uint64_t at = 0;  ///< the offset in the buffer at which the file's changed blocks belong
  };

  std::uint64_t kept_bytes() {
    steps_.flush();
    return static_cast<std::uint64_t>(::lseek(kept_.fd, 0, SEEK_CUR));
  }

  bool share(int fd, listed_file& listed) {
    if (listed.facts.size < clone_bytes_min || shared_.size() == cloned_files_max) return false;
    auto& one = shared_.emplace_back(open_scratch(scratch_));
    if (::ioctl(one.copy.fd, FICLONE, fd) != 0) {
      shared_.pop_back();
      return false;
    }
    one.listed = &listed;
    one.at = kept_bytes();
    return true;
  }

  status write_up_to(std::uint64_t end, frame_writer& to) {
    constexpr std::uint64_t piece_bytes = 256U << 10;
    for (std::string piece; written_bytes_ < end; written_bytes_ += piece.size()) {
      piece.resize(std::min(piece_bytes, end - written_bytes_));
      if (read_at(kept_.fd, written_bytes_, piece.data(), piece.size()) != piece.size())
        return fail(errc::refused, "cannot read the temporary data in " + scratch_);
      to.append_encoded(piece);
    }
    return ok();
  }

  const std::string scratch_;
  const descriptor kept_;
  frame_writer steps_;
  std::deque<shared_file> shared_;
  std::uint64_t written_bytes_ = 0;
};

/// Scans the directory trees again and again while they are in use, until few changes remain
/// unread, or a pass no longer halves them. Returns an estimate of the changes that remain.
result<unread_estimate> catch_up(const std::vector<scan_root>& trees, tree_list& list,
                                 const scan_options& how) {
  std::optional<unread_estimate> before;
  for (int pass = 1;; ++pass) {
    unread_estimate left;
    for (const auto& tree : trees) count_unread(tree, list.trees[tree.name], left);
    const bool is_little = left.bytes < little_bytes && left.files < few_files;
    const bool stays = before && left.bytes > before->bytes / 2 && left.files > before->files / 2;
    if (is_little || stays || pass == passes_max) return left;
    before = left;
    MUSTER_TRY(scan_all(trees, list, how));
  }
}

status finish_while_paused(const std::vector<scan_root>& trees, tree_list& list,
                           const scan_options& how, const pause_options& pause) {
  const auto left = catch_up(trees, list, how);
  MUSTER_TRY(left);
  if (left->files == 0) return ok();  // nothing had changed when the last scan ended
  const bool shares = shares_blocks(pause.scratch);
  if (!shares && left->bytes > pause_bytes_max)
    return too_busy("files of more than 2 GiB keep changing");
  buffered_pass last(pause.scratch);
  const auto found = pause.hold([&] { return last.find(trees, list, shares); });
  return found ? last.write_steps(how) : found;
}

}  // namespace

result<bool> write_difference(const std::vector<scan_root>& trees, tree_list& list,
                              frame_writer& to, const std::optional<pause_options>& pause) {
  const auto gone = std::erase_if(list.trees, [&](const auto& listed) {
    return std::none_of(trees.begin(), trees.end(),
                        [&](const scan_root& one) { return one.name == listed.first; });
  });
  auto next_sign = steady_clock::now() + keepalive_interval;
  const scan_options how{
      &to, list.seed, [&]() -> status {
        if (const auto now = steady_clock::now(); now > next_sign) {
          write_step(to, step::nothing).flush();
          next_sign = now + keepalive_interval;
        }
        return to.is_good() ? ok()
                            : fail(errc::unavailable,
                                   "Failed to send the files: the output stream was closed");
      }};
  const auto read = scan_all(trees, list, how);
  MUSTER_TRY(read);
  if (*read && pause) MUSTER_TRY(finish_while_paused(trees, list, how, *pause));
  to.flush();
  return *read || gone != 0;
}

result<tree_list> list_trees(const std::vector<scan_root>& trees) {
  auto list = new_list();
  scan_options how{nullptr, list.seed};
  how.skips_writeback = true;
  const auto read = scan_all(trees, list, how);
  return read ? result<tree_list>(std::move(list)) : read.error();
}

}  // namespace muster::storage
