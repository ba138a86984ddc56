#include "tools/adopt/attributes.hpp"

#include "storage/images/tarball.hpp"
#include "tools/adopt/archives.hpp"

#include <archive.h>
#include <archive_entry.h>

#include <grp.h>
#include <pwd.h>
#include <set>

namespace muster::adopt {

namespace {

/// Returns the numeric id of a user or group whose id is the same on every Debian system, such as
/// www-data. Returns nothing for other names.
std::optional<int> fixed_id_of(const std::string& name, bool is_user) {
  constexpr unsigned fixed_below = 100;
  constexpr unsigned nobody = 65534;
  const auto* user = is_user ? ::getpwnam(name.c_str()) : nullptr;
  const auto* group = is_user ? nullptr : ::getgrnam(name.c_str());
  if (!user && !group) return std::nullopt;
  const auto id = user ? user->pw_uid : group->gr_gid;
  return id < fixed_below || id == nobody ? std::optional(static_cast<int>(id)) : std::nullopt;
}

std::set<std::string> xattr_names(archive_entry* entry) {
  std::set<std::string> all;
  const char* name = nullptr;
  const void* value = nullptr;
  std::size_t size = 0;
  archive_entry_xattr_reset(entry);
  while (archive_entry_xattr_next(entry, &name, &value, &size) == ARCHIVE_OK)
    if (name) all.insert(name);
  return all;
}

std::vector<std::string> losses_of(archive_entry* entry) {
  std::vector<std::string> all;
  for (const auto& name : resolve_acl_names(entry))
    all.push_back("the ACL entry for " + name + ", whose id is unknown");
  if (archive_entry_acl_count(entry, ARCHIVE_ENTRY_ACL_TYPE_NFS4) > 0)
    all.emplace_back("NFSv4 ACLs");
  const auto type = archive_entry_filetype(entry);
  if (type == AE_IFCHR || type == AE_IFBLK) all.emplace_back("device nodes");
  const auto before = xattr_names(entry);
  storage::keep_harmless_attributes(entry, false);
  const auto kept = xattr_names(entry);
  for (const auto& name : before)
    if (!kept.contains(name)) all.push_back("the extended attribute " + name);
  return all;
}

}  // namespace

std::vector<std::string> resolve_acl_names(archive_entry* entry) {
  struct acl_entry {
    int type = 0;
    int permissions = 0;
    int tag = 0;
    int id = 0;
  };
  constexpr int wanted = ARCHIVE_ENTRY_ACL_TYPE_POSIX1E;
  std::vector<acl_entry> kept;
  std::vector<std::string> lost;
  bool has_names = false;
  if (archive_entry_acl_reset(entry, wanted) == 0) return lost;
  const char* name = nullptr;
  for (acl_entry one; archive_entry_acl_next(entry, wanted, &one.type, &one.permissions, &one.tag,
                                             &one.id, &name) == ARCHIVE_OK;) {
    const bool is_user = one.tag == ARCHIVE_ENTRY_ACL_USER;
    if ((is_user || one.tag == ARCHIVE_ENTRY_ACL_GROUP) && one.id < 0) {
      has_names = true;
      const std::string text = name ? name : "";
      const auto id = fixed_id_of(text, is_user);
      if (!id) {
        lost.push_back((is_user ? "user " : "group ") + text);
        continue;
      }
      one.id = *id;
    }
    kept.push_back(one);
  }
  if (!has_names) return lost;
  archive_entry_acl_clear(entry);
  for (const auto& one : kept)
    archive_entry_acl_add_entry(entry, one.type, one.permissions, one.tag, one.id, nullptr);
  return lost;
}

result<std::uint64_t> survey_tarball(const std::string& file, std::vector<std::string>& left_out) {
  constexpr std::size_t kinds_max = 100;
  const auto in = open_archive(file, true);
  MUSTER_TRY(in);
  // For each kind of loss: the first affected file, and the number of affected files.
  std::map<std::string, std::pair<std::string, std::uint64_t>> lost;
  std::uint64_t bytes = 0;
  archive_entry* entry = nullptr;
  for (int code = 0; (code = archive_read_next_header(in->get(), &entry)) != ARCHIVE_EOF;) {
    if (code < ARCHIVE_WARN) return archive_failure(in->get());
    const auto name = storage::clean_name(archive_entry_pathname(entry));
    MUSTER_TRY(name);
    if (archive_entry_sparse_count(entry) == 0)
      bytes += static_cast<std::uint64_t>(archive_entry_size(entry));
    for (const auto& what : losses_of(entry)) {
      const bool is_listed = lost.size() < kinds_max || lost.contains(what);
      ++lost.try_emplace(is_listed ? what : "other attributes", *name, 0).first->second.second;
    }
  }
  for (const auto& [what, where] : lost)
    left_out.push_back(what + ": " + std::to_string(where.second) + " files, first " + where.first);
  return bytes;
}

}  // namespace muster::adopt
