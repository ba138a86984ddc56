#include "storage/differences/replay.hpp"

#include "storage/differences/steps.hpp"
#include "storage/differences/tree_list.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/write_all.hpp"

#include <cstring>
#include <deque>

namespace muster::storage {

namespace {

constexpr int as_directory = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;

bool is_single_component(std::string_view name) {
  return !name.empty() && name != "." && name != ".." &&
         name.find_first_of(std::string_view("/\0", 2)) == std::string_view::npos;
}

/// Applies a stream of file changes (steps) to directory trees. On failure, the member functions
/// return false and set errno, which is EBADMSG for an invalid stream.
class replay {
public:
  replay(frame_reader& steps, const replay_options& how) : steps_(steps), how_(how) {}

  status run() {
    constexpr std::uint64_t check_every_bytes = 32U << 20;
    constexpr std::uint64_t bytes_a_step = 512;
    while (steps_.has_more()) {
      const auto what = static_cast<step>(steps_.number());
      if (what == step::tree && open_path_.empty()) {
        MUSTER_TRY(begin_tree());
      } else if (what != step::nothing && !apply_step(what)) {
        return failed();
      }
      written_ += bytes_a_step;
      if (written_ < check_every_bytes) continue;
      written_ = 0;
      MUSTER_TRY(how_.keep_going());
    }
    errno = EBADMSG;
    return steps_.is_good() && open_path_.empty() ? ok() : failed();
  }

private:
  static bool reject_invalid() {
    errno = EBADMSG;
    return false;
  }

  [[nodiscard]] failure failed() const {
    const int why = errno;
    if (why == EBADMSG || !steps_.is_good())
      return fail(errc::corrupt, "the stream of file changes is incomplete");
    const bool is_the_disk = why == ENOSPC || why == EDQUOT || why == EIO || why == EROFS;
    return fail(is_the_disk ? errc::unavailable : errc::refused,
                "cannot write the file " + name_ + ": " + std::strerror(why));
  }

  [[nodiscard]] int current_directory() const { return open_path_.back().fd; }

  status begin_tree() {
    const auto directory = how_.directory_for(std::string(steps_.text()));
    MUSTER_TRY(directory);
    name_ = *directory;
    if (::mkdir(name_.c_str(), S_IRWXU) != 0 && errno != EEXIST) return failed();
    return open_path_.emplace_back(::open(name_.c_str(), as_directory)).fd >= 0 ? ok() : failed();
  }

  bool apply_step(step what) {
    if (open_path_.empty() || open_path_.size() > directory_depth_max + 1) return reject_invalid();
    if (what == step::bytes) return gather_bytes();
    if (!write_gathered()) return false;
    if (what == step::zeros) return write_zeros();
    if (what == step::done) return leave();
    name_ = steps_.text();
    if (!is_single_component(name_)) return reject_invalid();
    switch (what) {
      case step::directory:
        return enter_directory();
      case step::file:
        return enter_file(false);
      case step::new_file:
        return enter_file(true);
      case step::other:
        return make_special_file();
      case step::alias:
        return make_hard_link();
      case step::gone:
        return remove_below(current_directory(), name_);
      default:
        return reject_invalid();
    }
  }

  [[nodiscard]] std::optional<struct stat> stat_current() const {
    struct stat about{};
    if (::fstatat(current_directory(), name_.c_str(), &about, AT_SYMLINK_NOFOLLOW) == 0)
      return about;
    return errno == ENOENT ? std::optional(about) : std::nullopt;
  }

  bool enter_directory() {
    const auto there = stat_current();
    if (!there ||
        (!S_ISDIR(there->st_mode) && (!remove_below(current_directory(), name_) ||
                                      ::mkdirat(current_directory(), name_.c_str(), S_IRWXU) != 0)))
      return false;
    return open_path_.emplace_back(::openat(current_directory(), name_.c_str(), as_directory)).fd >=
           0;
  }

  bool enter_file(bool is_new) {
    const auto size = static_cast<off_t>(steps_.number());
    const auto there = stat_current();
    if (!there || !steps_.is_good()) return false;
    const bool is_it = S_ISREG(there->st_mode) && there->st_nlink == 1;
    // The error for the next check, which fails if something else has modified the directory tree.
    errno = ESTALE;
    if (!is_new && !is_it && !how_.is_repeated) return false;
    if ((is_new || !is_it) && !remove_below(current_directory(), name_)) return false;
    open_path_.emplace_back(::openat(current_directory(), name_.c_str(),
                                     O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC,
                                     S_IRUSR | S_IWUSR));
    return current_directory() >= 0 && ::ftruncate(current_directory(), size) == 0;
  }

  /// Buffers the content of a `bytes` step, so that adjacent blocks are written in one call.
  bool gather_bytes() {
    constexpr std::size_t gathered_max = 256U << 10;
    const auto at = steps_.number();
    if ((at != gathered_at_ + gathered_.size() || gathered_.size() >= gathered_max) &&
        !write_gathered())
      return false;
    if (gathered_.empty()) gathered_at_ = at;
    gathered_ += steps_.text();
    return steps_.is_good();
  }

  bool write_gathered() {
    if (gathered_.empty()) return true;
    written_ += gathered_.size();
    const bool is_written =
        ::lseek(current_directory(), static_cast<off_t>(gathered_at_), SEEK_SET) >= 0 &&
        write_all(current_directory(), gathered_);
    gathered_.clear();
    return is_written;
  }

  bool write_zeros() {
    constexpr std::uint64_t zeros_max = 1U << 20;
    gathered_at_ = steps_.number();
    const auto size = steps_.number();
    if (size > zeros_max) return reject_invalid();
    if (::fallocate(current_directory(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                    static_cast<off_t>(gathered_at_), static_cast<off_t>(size)) != 0)
      gathered_.assign(size, '\0');
    return true;
  }

  bool leave() {
    const auto facts = read_metadata(steps_);
    if (!steps_.is_good() || !apply_metadata(current_directory(), facts)) return false;
    open_path_.pop_back();
    return true;
  }

  bool make_special_file() {
    const auto facts = read_metadata(steps_);
    if (!steps_.is_good() || !remove_below(current_directory(), name_)) return false;
    const int made =
        S_ISLNK(facts.mode)
            ? ::symlinkat(facts.target.c_str(), current_directory(), name_.c_str())
            : ::mknodat(current_directory(), name_.c_str(), facts.mode & S_IFMT, facts.size);
    if (made != 0) return false;
    const descriptor it(
        ::openat(current_directory(), name_.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
    return it.fd >= 0 && apply_metadata(it.fd, facts);
  }

  [[nodiscard]] bool link_from(int directory, std::string_view path) const {
    const auto slash = path.find('/');
    const std::string first(path.substr(0, slash));
    if (!is_single_component(first)) return reject_invalid();
    if (slash == std::string_view::npos)
      return ::linkat(directory, first.c_str(), current_directory(), name_.c_str(), 0) == 0;
    const descriptor next(::openat(directory, first.c_str(), as_directory));
    return next.fd >= 0 && link_from(next.fd, path.substr(slash + 1));
  }

  /// Creates a hard link. If the stream is replayed a second time, a later step may already have
  /// removed the link's target. That is no error, because another step then creates this name.
  bool make_hard_link() {
    if (!remove_below(current_directory(), name_)) return false;
    return link_from(open_path_.front().fd, steps_.text()) ||
           (how_.is_repeated &&
            (errno == ENOENT || errno == ENOTDIR || errno == ELOOP || errno == EPERM));
  }

  frame_reader& steps_;
  const replay_options& how_;
  /// The open directories from the root of the tree down to the current directory or file.
  std::deque<descriptor> open_path_;
  std::string name_;  ///< the file name in the most recent step
  std::string gathered_;
  std::uint64_t gathered_at_ = 0;
  std::uint64_t written_ = 0;
};

}  // namespace

bool remove_below(int directory, const std::string& name) {
  if (::unlinkat(directory, name.c_str(), 0) == 0 || errno == ENOENT) return true;
  if (errno != EISDIR) return false;
  const descriptor it(::openat(directory, name.c_str(), as_directory));
  const auto names = it.fd < 0 ? std::nullopt : names_in_directory(it.fd);
  if (!names) return false;
  for (const auto& one : *names)
    if (!remove_below(it.fd, one)) return false;
  return ::unlinkat(directory, name.c_str(), AT_REMOVEDIR) == 0;
}

status replay_difference(frame_reader& steps, const replay_options& how) {
  return replay(steps, how).run();
}

}  // namespace muster::storage
