#include "actors/vaults/tree_upload.hpp"

#include "storage/disk/descriptor.hpp"

#include <fcntl.h>
#include <linux/limits.h>
#include <map>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

namespace muster::workflows {

namespace {

namespace fs = std::filesystem;

constexpr const char* access_acl = "system.posix_acl_access";
constexpr const char* default_acl = "system.posix_acl_default";

std::map<std::string, std::string> xattrs_of_file(const fs::path& file) {
  std::map<std::string, std::string> all;
  const auto needed = ::llistxattr(file.c_str(), nullptr, 0);
  if (needed <= 0) return all;
  std::string names(static_cast<std::size_t>(needed), '\0');
  std::string value(XATTR_SIZE_MAX, '\0');
  if (::llistxattr(file.c_str(), names.data(), names.size()) != needed) return all;
  for (std::size_t at = 0; at < names.size(); at = names.find('\0', at) + 1)
    if (const auto got = ::lgetxattr(file.c_str(), &names[at], value.data(), value.size());
        got >= 0)
      all[&names[at]] = value.substr(0, static_cast<std::size_t>(got));
  return all;
}

class tree_uploader {
public:
  tree_uploader(sftp_client& to, const std::function<status()>& keep_going)
      : to_(to), keep_going_(keep_going) {}

  status upload(const fs::path& from, const fs::path& path) {
    auto sent = send_with_parents(from, path);
    std::error_code failed;
    if (fs::is_directory(fs::symlink_status(from, failed)))
      for (fs::recursive_directory_iterator at(from, failed), end; sent && !failed && at != end;
           at.increment(failed))
        sent = send_entry(at->path(),
                          path.string() + at->path().string().substr(from.string().size()));
    if (failed) return fail(errc::refused, failed.message());
    // Set the metadata of directories last: files created in a directory would inherit its default
    // ACL, and change its modification time.
    for (auto at = directories_.rbegin(); sent && at != directories_.rend(); ++at)
      sent = send_metadata(at->from, at->path, at->about);
    return sent;
  }

  [[nodiscard]] std::vector<std::string> losses() const {
    std::vector<std::string> lines;
    lines.reserve(losses_.size());
    for (const auto& [what, where] : losses_)
      lines.push_back(
          what + " could not be restored: " + where.first +
          (where.second == 1 ? "" : " and " + std::to_string(where.second - 1) + " more"));
    return lines;
  }

private:
  /// Sends the entry `from`, after those of its parent directories that the target lacks.
  status send_with_parents(const fs::path& from, const fs::path& path) {
    std::vector<std::pair<fs::path, fs::path>> parents;
    for (auto source = from.parent_path(), at = path.parent_path();
         at.has_relative_path() && !to_.look(at, true);
         source = source.parent_path(), at = at.parent_path())
      parents.emplace(parents.begin(), source, at);
    for (const auto& [source, at] : parents) MUSTER_TRY(send_entry(source, at));
    return send_entry(from, path);
  }

  struct sent_directory {
    fs::path from;
    std::string path;
    struct stat about;
  };

  void record_loss(const std::string& what, const std::string& path) {
    ++losses_.try_emplace(what, path, 0).first->second.second;
  }

  static sftp::attributes attributes_for(const struct stat& about) {
    return {{},
            {{about.st_uid, about.st_gid}},
            about.st_mode & ALLPERMS,
            {{about.st_atime, about.st_mtime}}};
  }

  status send_content(const fs::path& from, const std::string& path, const struct stat& about) {
    const storage::descriptor content(::open(from.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
    if (content.fd < 0) return fail(errc::refused, "the restored file cannot be read");
    const auto file = to_.open(path, sftp::with::write | sftp::with::create | sftp::with::exclusive,
                               {{}, {}, 0600, {}});
    MUSTER_TRY(file);
    std::string part(32U << 10, '\0');
    for (off_t at = 0; (at = ::lseek(content.fd, at, SEEK_DATA)) >= 0;) {
      const auto got = ::pread(content.fd, part.data(), part.size(), at);
      if (got <= 0) return fail(errc::refused, "the restored file cannot be read");
      MUSTER_TRY(keep_going_());
      MUSTER_TRY(to_.write(*file, static_cast<std::uint64_t>(at),
                           {part.data(), static_cast<std::size_t>(got)}));
      at += got;
    }
    if (errno != ENXIO) return fail(errc::refused, "the restored file cannot be read");
    const auto closed = to_.close(*file);
    return closed ? to_.change(path, {static_cast<std::uint64_t>(about.st_size), {}, {}, {}})
                  : closed;
  }

  /// Sets the owner, mode, times, ACLs and extended attributes of an uploaded file. If the file has
  /// an ACL, the group bits of its mode are the ACL's mask, so they are set only through the ACL.
  status send_metadata(const fs::path& from, const std::string& path, const struct stat& about) {
    const auto xattrs = xattrs_of_file(from);
    auto wanted = attributes_for(about);
    // Remove ACLs that the file has inherited from an existing directory: they were not in the
    // backup.
    const bool is_clean = to_.remove_xattr(path, access_acl).ok() &&
                          (!S_ISDIR(about.st_mode) || to_.remove_xattr(path, default_acl).ok());
    if (!is_clean) record_loss("ACLs and the permissions of group and others", path);
    if (!is_clean || xattrs.contains(access_acl))
      *wanted.mode &= ~static_cast<std::uint32_t>(S_IRWXG | S_IRWXO);
    MUSTER_TRY(to_.change(path, wanted));
    for (const auto& [name, value] : xattrs) {
      const auto set = to_.set_xattr(path, name, value);
      if (!set && to_.has_ended()) return set;
      if (!set)
        record_loss(name == access_acl ? "ACLs and the permissions of group and others"
                                       : "the attribute " + name,
                    path);
    }
    return ok();
  }

  status send_file(const fs::path& from, const std::string& path, const struct stat& about) {
    if (about.st_nlink > 1)
      if (const auto [first, is_new] = linked_.try_emplace(about.st_ino, path); !is_new)
        return to_.make_hard_link(path, first->second);
    const auto sent = send_content(from, path, about);
    return sent ? send_metadata(from, path, about) : sent;
  }

  status send_entry(const fs::path& from, const std::string& path) {
    struct stat about{};
    if (::lstat(from.c_str(), &about) != 0) return fail(errc::refused, path + " cannot be read");
    auto sent = keep_going_();
    MUSTER_TRY(sent);
    if (S_ISDIR(about.st_mode)) {
      sent = to_.make_folder(path, {{}, {}, 0700, {}});
      directories_.push_back({from, path, about});
    } else if (S_ISLNK(about.st_mode)) {
      std::error_code failed;
      sent = to_.make_link(path, fs::read_symlink(from, failed));
      if (sent && !to_.change_link(path, attributes_for(about)))
        record_loss("owners of links", path);
    } else if (S_ISREG(about.st_mode)) {
      sent = send_file(from, path, about);
    } else {
      record_loss("devices and named pipes", path);
    }
    return sent ? sent : fail(sent.error().code, path + ": " + sent.error().detail);
  }

  sftp_client& to_;
  const std::function<status()>& keep_going_;
  std::vector<sent_directory> directories_;
  std::map<ino_t, std::string> linked_;
  /// For each kind of metadata that could not be restored: the first affected path, and the number
  /// of affected paths.
  std::map<std::string, std::pair<std::string, std::size_t>> losses_;
};

}  // namespace

result<std::vector<std::string>> upload_tree(sftp_client& to, const std::filesystem::path& from,
                                             const std::string& path,
                                             const std::function<status()>& keep_going) {
  tree_uploader uploader(to, keep_going);
  const auto sent = uploader.upload(from, path);
  return sent ? result<std::vector<std::string>>(uploader.losses()) : sent.error();
}

}  // namespace muster::workflows
