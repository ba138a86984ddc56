#include "storage/differences/tree_scan.hpp"

#include "storage/differences/blocks.hpp"
#include "storage/differences/file_systems.hpp"
#include "storage/differences/steps.hpp"
#include "storage/disk/descriptor.hpp"

#include <algorithm>
#include <cstring>
#include <sys/vfs.h>
#include <utility>

namespace muster::storage {

namespace {

constexpr int path_only_flags = O_PATH | O_NOFOLLOW | O_CLOEXEC;

std::int64_t nanoseconds_of(const timespec& t) { return t.tv_sec * 1'000'000'000 + t.tv_nsec; }

file_stamp stamp_of(const struct stat& about) {
  return {about.st_ino, static_cast<std::uint64_t>(nanoseconds_of(about.st_ctim))};
}

/// Returns the `file_stamp` by which a later scan detects changes of the file. Returns an empty
/// stamp if the file changed too recently, because a second change within the same tick of the file
/// system's clock would have the same timestamp.
file_stamp stable_stamp(const struct stat& about) {
  const std::int64_t tick_ns = about.st_ctim.tv_nsec == 0 ? 1'100'000'000 : 20'000'000;
  timespec now{};
  ::clock_gettime(CLOCK_REALTIME, &now);
  const auto age_ns = nanoseconds_of(now) - nanoseconds_of(about.st_ctim);
  return std::abs(age_ns) > tick_ns ? stamp_of(about) : file_stamp{};
}

/// Returns whether the file's timestamps reflect all writes. Some file systems miss writes through
/// memory mappings.
bool times_show_all(int fd) {
  struct statfs disk{};
  return ::fstatfs(fd, &disk) == 0 && timestamps_show_all_writes(disk);
}

/// Returns whether the file has several hard links. Whiteouts do not count, because overlayfs links
/// them to each other only to save inodes.
bool has_hard_links(const struct stat& about) {
  const bool is_whiteout = S_ISCHR(about.st_mode) && about.st_rdev == 0;
  return !S_ISDIR(about.st_mode) && !is_whiteout && about.st_nlink > 1;
}

/// Returns the names in a directory. Takes them from `listed` if the directory has not changed.
std::optional<std::vector<std::string>> current_names(int directory, const struct stat& about,
                                                      const listed_file& listed) {
  if (listed.stamp != stamp_of(about)) return names_in_directory(directory);
  std::vector<std::string> all;
  all.reserve(listed.within.size());
  for (const auto& [name, one] : listed.within) all.push_back(name);
  return all;
}

/// Compares a file with its digests in `listed`, and writes a step for each changed block.
/// @param writer returns the stream to write a step to, or null to discard the step
status write_changed_blocks(int fd, listed_file& listed, const scan_options& how,
                            const std::function<frame_writer*()>& writer,
                            const byte_ranges& only = {byte_range{}}) {
  status keep_going = ok();
  const auto differs = [&](std::uint64_t at, std::uint64_t size, std::string_view content) {
    auto* to = writer();
    if (to && content.empty()) write_step(*to, step::zeros).number(at).number(size);
    if (to && !content.empty()) write_step(*to, step::bytes).number(at).text(content);
  };
  if (compare_blocks(fd, listed, how.seed,
                     {differs, [&] { return (keep_going = how.keep_going()).ok(); }}, only))
    return ok();
  return keep_going
             ? fail(errc::refused, std::string("cannot read a file: ") + std::strerror(errno))
             : keep_going;
}

class tree_scan {
public:
  tree_scan(const scan_root& tree, const scan_options& how) : tree_(tree), how_(how) {}

  result<bool> run(listed_file& listed) {
    const descriptor root(::open(tree_.directory.c_str(), path_only_flags | O_DIRECTORY));
    struct stat about{};
    if (root.fd < 0 || ::fstat(root.fd, &about) != 0)
      return fail(errc::changed, "cannot open " + tree_.directory + ": " + std::strerror(errno));
    open_path_.push_back({step::tree, tree_.name});
    const auto done = scan_directory(root.fd, about, listed);
    return done ? result<bool>(has_read_) : done.error();
  }

private:
  /// A directory or file that the scan has entered. The step that enters it is written only when
  /// the first difference in it is found.
  struct opened {
    step as;
    std::string name;
    std::optional<std::uint64_t> size{};
    bool is_reported = false;
  };
  struct first_name {
    std::string path;
    bool is_new = false;
  };

  frame_writer* writer() {
    if (!how_.to || open_path_.back().is_reported) return how_.to;
    for (auto& one : open_path_) {
      if (std::exchange(one.is_reported, true)) continue;
      write_step(*how_.to, one.as).text(one.name);
      if (one.size) how_.to->number(*one.size);
    }
    return how_.to;
  }

  void leave(const listed_file& listed) {
    if (open_path_.back().is_reported)
      write_metadata(write_step(*how_.to, step::done), listed.facts);
    open_path_.pop_back();
  }

  [[nodiscard]] std::string path_of(const std::string& name) const {
    std::string path;
    for (std::size_t n = 1; n < open_path_.size(); ++n) path += open_path_[n].name + "/";
    return path + name;
  }

  [[nodiscard]] failure unreadable(const std::string& name) const {
    const std::string why = std::strerror(errno);
    return fail(errc::refused, "cannot read /" + path_of(name) + ": " + why);
  }

  void forget(listed_file& directory, const std::string& name) {
    if (auto* to = writer()) write_step(*to, step::gone).text(name);
    directory.within.erase(name);
    has_read_ = true;
  }

  status scan_directory(int fd, const struct stat& about, listed_file& listed) {
    if (open_path_.size() > directory_depth_max)
      return fail(errc::refused, "directories below /" + open_path_[1].name +
                                     " are nested more than " +
                                     std::to_string(directory_depth_max) + " levels deep");
    const auto stamp = stable_stamp(about);
    const auto names = current_names(fd, about, listed);
    if (!names) return unreadable("");
    if (listed.stamp != stamp_of(about)) {
      has_read_ = true;
      const auto facts = metadata_of(fd, about);
      if (!facts) return unreadable("");
      if (std::exchange(listed.facts, *facts) != *facts) writer();
      listed.stamp = stamp;
      for (auto at = listed.within.begin(); at != listed.within.end();)
        if (const auto name = (at++)->first;
            !std::binary_search(names->begin(), names->end(), name))
          forget(listed, name);
    }
    for (const auto& name : *names) MUSTER_TRY(scan_name(fd, name, listed));
    leave(listed);
    return ok();
  }

  status scan_name(int above, const std::string& name, listed_file& directory) {
    MUSTER_TRY(how_.keep_going());
    auto& listed = directory.within[name];
    struct stat about{};
    const bool is_tracked = !tree_.tracked.empty() && tree_.tracked.contains(path_of(name));
    if (!is_tracked && ::fstatat(above, name.c_str(), &about, AT_SYMLINK_NOFOLLOW) == 0 &&
        listed.stamp == stamp_of(about) && !S_ISDIR(about.st_mode) && !has_hard_links(about))
      return ok();
    const descriptor it(::openat(above, name.c_str(), path_only_flags));
    if (it.fd < 0 && errno == ENOENT) {
      forget(directory, name);
      return ok();
    }
    if (it.fd < 0 || ::fstat(it.fd, &about) != 0) return unreadable(name);
    if (is_tracked) return scan_tracked(it.fd, about, name, listed);
    if (has_hard_links(about)) return scan_linked(it.fd, about, name, listed);
    if ((listed.facts.mode & S_IFMT) != (about.st_mode & S_IFMT) || !listed.first_name.empty())
      listed = {};
    if (S_ISREG(about.st_mode)) return scan_file(it.fd, about, name, listed, true);
    if (!S_ISDIR(about.st_mode)) return scan_other(it.fd, about, name, listed);
    open_path_.push_back({step::directory, name});
    return scan_directory(it.fd, about, listed);
  }

  status scan_tracked(int fd, const struct stat& about, const std::string& name,
                      listed_file& listed) {
    const auto& file = tree_.tracked.at(path_of(name));
    if (const file_stamp next{tracked_inode, file.version};
        std::exchange(listed.stamp, next) == next)
      return ok();
    has_read_ = true;
    const auto facts = metadata_of(fd, about);
    if (!facts) return unreadable(name);
    open_path_.push_back({listed.facts.mode == 0 ? step::new_file : step::file, name, facts->size});
    if (std::exchange(listed.facts, *facts) != *facts) writer();
    auto done = write_changed_blocks(file.fd, listed, how_, [&] { return writer(); }, file.changed);
    leave(listed);
    return done;
  }

  status scan_other(int fd, const struct stat& about, const std::string& name,
                    listed_file& listed) {
    has_read_ = true;
    listed.stamp = stable_stamp(about);
    const auto facts = metadata_of(fd, about);
    if (!facts) return unreadable(name);
    if (std::exchange(listed.facts, *facts) != *facts)
      if (auto* to = writer()) write_metadata(write_step(*to, step::other).text(name), *facts);
    return ok();
  }

  /// Scans a regular file for changed metadata and blocks. A write to a dirty mapped page changes
  /// no timestamp, so all pages are written back after the timestamp is taken and before the file
  /// is read.
  status scan_file(int place, const struct stat& about, const std::string& name,
                   listed_file& listed, bool emits_steps) {
    constexpr unsigned write_back =
        SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    has_read_ = true;
    listed.stamp = stable_stamp(about);
    const int flags = O_RDONLY | O_NOATIME | O_CLOEXEC | (how_.skips_writeback ? O_NONBLOCK : 0);
    const descriptor file(::open(path_of_descriptor(place).c_str(), flags));
    const auto facts = file.fd < 0 ? std::nullopt : metadata_of(file.fd, about);
    if (!facts) return unreadable(name);
    if (how_.skips_writeback || listed.stamp.inode == 0 || !times_show_all(file.fd) ||
        ::sync_file_range(file.fd, 0, 0, write_back) != 0)
      listed.stamp = {};
    open_path_.push_back({listed.facts.mode == 0 ? step::new_file : step::file, name, facts->size});
    const bool may_wait = emits_steps && how_.defer_blocks;
    if ((std::exchange(listed.facts, *facts) != *facts && emits_steps) || may_wait) writer();
    auto done = may_wait && how_.defer_blocks(file.fd, listed)
                    ? ok()
                    : write_changed_blocks(file.fd, listed, how_,
                                           [&] { return emits_steps ? writer() : nullptr; });
    leave(listed);
    return done;
  }

  /// Scans a file that has several hard links. If anything in the file differs, the receiver must
  /// recreate the file rather than change it in place. Otherwise, if the stream of changes is
  /// applied a second time, it could write into an inode that belongs to another file by then.
  status scan_linked(int fd, const struct stat& about, const std::string& name,
                     listed_file& listed) {
    const auto [at, is_first] =
        linked_.try_emplace({about.st_dev, about.st_ino}, first_name{path_of(name)});
    auto& first = at->second;
    const bool was_so = listed.first_name == first.path && !first.is_new;
    if (was_so && listed.stamp == stamp_of(about)) return ok();
    has_read_ = true;
    if (!is_first) {
      listed = {{}, stable_stamp(about), first.path};
      if (auto* to = was_so ? nullptr : writer())
        write_step(*to, step::alias).text(name).text(first.path);
      return ok();
    }
    const bool is_file = S_ISREG(about.st_mode);
    if (was_so && !is_file && metadata_of(fd, about) == listed.facts) {
      listed.stamp = stable_stamp(about);
      return ok();
    }
    if (was_so && is_file) {
      const auto before = listed;
      MUSTER_TRY(scan_file(fd, about, name, listed, false));
      if (listed.facts == before.facts && listed.blocks == before.blocks) return ok();
    }
    first.is_new = true;
    listed = {{}, {}, first.path};
    return is_file ? scan_file(fd, about, name, listed, true) : scan_other(fd, about, name, listed);
  }

  const scan_root& tree_;
  const scan_options& how_;
  std::vector<opened> open_path_;
  std::map<std::pair<dev_t, ino_t>, first_name> linked_;
  bool has_read_ = false;
};

/// Adds the files at and below `name` that a scan would have to read to `all`. A file that cannot
/// be inspected counts as changed, and the scan reports the error later.
void count_below(int above, const std::string& name, const listed_file& listed, std::size_t depth,
                 unread_estimate& all) {
  constexpr std::uint64_t sector = 512;
  static const listed_file unknown;
  if (listed.stamp.inode == tracked_inode) return;
  struct stat about{};
  if (::fstatat(above, name.c_str(), &about, AT_SYMLINK_NOFOLLOW) != 0 ||
      listed.stamp != stamp_of(about)) {
    ++all.files;
    all.bytes += static_cast<std::uint64_t>(about.st_blocks) * sector;
  }
  if (!S_ISDIR(about.st_mode) || depth > directory_depth_max) return;
  const descriptor directory(::openat(above, name.c_str(), path_only_flags | O_DIRECTORY));
  for (const auto& one :
       current_names(directory.fd, about, listed).value_or(std::vector<std::string>{})) {
    const auto at = listed.within.find(one);
    count_below(directory.fd, one, at == listed.within.end() ? unknown : at->second, depth + 1,
                all);
  }
}

}  // namespace

result<bool> scan_tree(const scan_root& tree, listed_file& listed, const scan_options& how) {
  if (listed.is_final) return false;
  auto done = tree_scan(tree, how).run(listed);
  if (done && tree.is_final) listed = {.is_final = true};
  return done;
}

status scan_blocks(int fd, listed_file& listed, const scan_options& how) {
  return write_changed_blocks(fd, listed, how, [&] { return how.to; });
}

void count_unread(const scan_root& tree, const listed_file& listed, unread_estimate& all) {
  if (!listed.is_final) count_below(AT_FDCWD, tree.directory, listed, 0, all);
}

}  // namespace muster::storage
