#include "storage/images/unsent_metadata.hpp"

#include "storage/images/left_out.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fts.h>
#include <linux/limits.h>
#include <sys/stat.h>
#include <sys/xattr.h>

namespace muster::storage {

namespace {

constexpr const char* unchecked = "possibly metadata of the unreadable file";

/// Returns whether the attribute belongs to the file system or to this server, not to the user.
bool is_server_attribute(std::string_view name) {
  constexpr std::string_view prefixes[]{"trusted.overlay.", "trusted.muster.", "trusted.SGI_",
                                        "btrfs.", "security.selinux"};
  return std::ranges::any_of(prefixes, [&](auto prefix) { return name.starts_with(prefix); });
}

/// Mirrors the filter that muster-box gives to rsync.
bool passes_rsync_filter(std::string_view name) {
  return name.starts_with("user.") || name == "security.capability" ||
         name.starts_with("system.posix_acl_");
}

int compare_names(const FTSENT** a, const FTSENT** b) {
  return std::strcmp((*a)->fts_name, (*b)->fts_name);
}

class metadata_scan {
public:
  explicit metadata_scan(sent_metadata sent) : sent_(sent) {}

  /// @param path the name of the file in the instance or volume
  void check(const FTSENT& file, const std::string& path) {
    if (file.fts_info == FTS_ERR || file.fts_info == FTS_DNR || file.fts_info == FTS_NS)
      return add_failure(path, file.fts_errno);
    if (file.fts_info == FTS_DP) return;
    if (!sent_.has_hard_links) check_links(*file.fts_statp, path);
    check_attributes(file, path);
  }

  /// Ignores a file that a running instance has deleted meanwhile.
  void add_failure(const std::string& path, int code) {
    if (code != ENOENT) entries.insert(left_out_entry(unchecked, path));
  }

  std::set<std::string> entries;

private:
  /// Names a file from its second name on, because its other links may be outside the tree.
  void check_links(const struct stat& about, const std::string& path) {
    constexpr std::size_t remembered_names_max = 100'000;
    constexpr std::size_t name_bytes_max = 100;
    if (S_ISDIR(about.st_mode) || about.st_nlink < 2) return;
    const auto name = path.substr(0, name_bytes_max);
    const auto [first, is_new] = first_names_.try_emplace({about.st_dev, about.st_ino});
    if (!is_new)
      entries.insert(left_out_entry("hard link",
                                    first->second.empty() ? name : name + " to " + first->second));
    else if (first_names_.size() <= remembered_names_max)
      first->second = name;
  }

  void check_attributes(const FTSENT& file, const std::string& path) {
    const auto size = ::llistxattr(file.fts_accpath, names_.data(), names_.size());
    if (size < 0 && errno != ENOTSUP) return add_failure(path, errno);
    for (const char* name = names_.data(); name - names_.data() < size;
         name += std::strlen(name) + 1) {
      if (is_server_attribute(name) || (sent_.has_attributes && passes_rsync_filter(name)))
        continue;
      entries.insert(left_out_entry(
          sent_.has_attributes ? "privileged extended attributes of" : "extended attributes of",
          path));
    }
  }

  sent_metadata sent_;
  std::map<std::pair<dev_t, ino_t>, std::string> first_names_;
  std::vector<char> names_ = std::vector<char>(XATTR_LIST_MAX);
};

}  // namespace

std::set<std::string> find_unsent_metadata(std::string root, sent_metadata sent) {
  char* roots[] = {root.data(), nullptr};
  const std::unique_ptr<FTS, int (*)(FTS*)> walk(
      ::fts_open(roots, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, compare_names), ::fts_close);
  if (!walk) return {left_out_entry(unchecked, "/")};
  metadata_scan scan(sent);
  while (scan.entries.size() < left_out_entries_max) {
    errno = 0;
    const auto* file = ::fts_read(walk.get());
    if (!file && errno != 0) scan.add_failure("/", errno);
    if (!file) break;
    scan.check(*file, file->fts_level == FTS_ROOTLEVEL ? "/" : file->fts_path + root.size());
  }
  return std::move(scan.entries);
}

}  // namespace muster::storage
