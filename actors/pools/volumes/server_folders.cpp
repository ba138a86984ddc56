#include "actors/pools/volumes/server_folders.hpp"

#include "actors/pools/volumes/volume_files.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/basic/fault_point.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/folder_use.hpp"
#include "storage/identity.hpp"
#include "storage/instances/trash.hpp"
#include "storage/owners/pool_mark.hpp"
#include "storage/sizes/counted_folder.hpp"
#include "storage/threads/resource_lock.hpp"

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <sys/stat.h>

namespace muster::volumes {

namespace fs = std::filesystem;

namespace {

constexpr auto patience = std::chrono::seconds(30);

failure no_move(const fs::path& what, const std::string& why) {
  return fail(errc::unavailable, "cannot move " + what.string() + ": " + why);
}

/// What a link in the data directory says; empty: a folder of its own.
result<std::string> wanted_place(const state_view& s, member_id self, const std::string& data_dir,
                                 const std::string& key, const std::string& name) {
  const auto me = s.row<member>({}, {self.value});
  const auto value = me ? value_in(me->own_config, key) : std::string{};
  if (value.empty()) return std::string{};
  auto v = state::volume_for_server(s, self, value);
  if (!v) return v.error();
  const place there{data_dir, state::pool_name(s, *v), v->uuid};
  return fs::path(there.files()).lexically_relative(data_dir).string() + "/" + name;
}

/// Old files go to the trash of the disk they lie on.
status discard(const std::string& data_dir, const fs::path& old) {
  std::error_code failed;
  if (!fs::is_symlink(old, failed))
    return instances::move_into(data_dir, data_dir + paths::trash, old);
  const auto real = fs::read_symlink(old, failed);
  const auto pool = (*std::next(real.begin(), 1)).string();  // storage-pools/POOL/custom/...
  if (storage::is_counted(data_dir + "/" + real.parent_path().parent_path().string())) {
    fs::remove_all(data_dir + "/" + real.string(), failed);  // it was copied; it cannot be renamed
    fs::remove(old, failed);
    return ok();
  }
  if (auto moved = instances::move_to_pool_trash(data_dir, pool, data_dir + "/" + real.string());
      !moved)
    return moved;
  fs::remove(old, failed);
  return ok();
}

/// Nothing but what this server keeps there itself. @errors errc::bad_request
status check_empty(const std::string& data_dir, const fs::path& volume) {
  std::error_code failed;
  for (const auto& entry : fs::directory_iterator(volume, failed)) {
    const auto name = entry.path().filename().string();
    const auto own = fs::path(data_dir) / name;
    const bool is_kept_there = (name == "images" || name == "backups") &&
                               fs::is_symlink(own, failed) && fs::equivalent(own, entry, failed);
    if (name != "lost+found" && !is_kept_there)
      return fail(errc::bad_request, "Storage volume isn't empty: it holds \"" + name + "\"");
  }
  return failed ? status(no_move(volume, failed.message())) : ok();
}

/// All that `from` holds is in `to`, on the disk. @param to is not there
status copy_whole(const fs::path& from, const fs::path& to) {
  std::error_code failed;
  if (fs::exists(from, failed)) return copy_folder(fs::canonical(from, failed), to);
  if (fs::is_symlink(from, failed))
    return fail(errc::unavailable, "the contents of " + from.string() + " cannot be moved: " +
                                       fs::read_symlink(from, failed).string() +
                                       " does not exist. Is its storage pool mounted?");
  if (::mkdir(to.c_str(), 0700) != 0) return no_move(from, std::strerror(errno));
  return storage::sync_directory(to.parent_path());
}

/// In the volume it lies under a name that nobody else chooses until it is whole. From when `next`
/// leads there, what has its own name there is a copy as well.
status copy_to_volume(const std::string& data_dir, const fs::path& at, const fs::path& next,
                      const std::string& wanted) {
  const auto number = storage::data_directory_id(data_dir);
  if (!number) return number.error();
  const auto to = fs::path(data_dir) / wanted;
  const auto begun = to.parent_path() / ("." + to.filename().string() + "." + *number);
  std::error_code failed;
  if (fs::is_symlink(next, failed)) {
    if (fs::read_symlink(next, failed) == wanted && fs::exists(to, failed))
      fs::rename(to, begun, failed);
    fs::remove(next, failed);
  }
  fs::remove_all(begun, failed);
  if (auto empty = check_empty(data_dir, to.parent_path()); !empty) return empty;
  if (auto copied = copy_whole(at, begun); !copied) return copied;
  if (::symlink(wanted.c_str(), next.c_str()) != 0) return no_move(at, std::strerror(errno));
  if (auto synced = storage::sync_directory(data_dir); !synced) return synced;
  if (::renameat2(AT_FDCWD, begun.c_str(), AT_FDCWD, to.c_str(), RENAME_NOREPLACE) != 0)
    return no_move(at, std::strerror(errno));
  return storage::sync_directory(to.parent_path());
}

/// To a folder of the data directory; one that is there was never in its place.
status copy_back(const fs::path& at, const fs::path& next) {
  std::error_code failed;
  fs::remove_all(next, failed);
  return copy_whole(at, next);
}

/// One rename puts the new one in the old one's place.
status settle(const std::string& data_dir, const std::string& name, const std::string& wanted) {
  const fs::path at = fs::path(data_dir) / name;
  const fs::path next = fs::path(data_dir) / ("." + name + ".next");
  std::error_code failed;
  const auto link = fs::read_symlink(at, failed).string();
  if (link == wanted) {
    if (fs::symlink_status(next, failed).type() == fs::file_type::not_found) return ok();
    return discard(data_dir, next);  // the move was done, or was given up before it
  }
  const auto alone = storage::folder_use::begin_move(patience);
  if (!alone) return alone.error();
  auto copied = wanted.empty() ? copy_back(at, next) : copy_to_volume(data_dir, at, next, wanted);
  if (!copied) return copied;
  fault_point("folders.before_exchange");
  if (!fs::exists(fs::symlink_status(at, failed))) ::mkdir(at.c_str(), 0700);
  if (::renameat2(AT_FDCWD, next.c_str(), AT_FDCWD, at.c_str(), RENAME_EXCHANGE) != 0)
    return no_move(at, std::strerror(errno));
  if (auto synced = storage::sync_directory(data_dir); !synced) return synced;
  fault_point("folders.after_exchange");
  return discard(data_dir, next);
}

}  // namespace

status settle_server_folders(const state_view& s, member_id self, const std::string& data_dir) {
  const storage::resource_lock one_at_a_time(storage::lock_kind::server_directories, data_dir,
                                             patience);
  if (!one_at_a_time) return fail(errc::busy, "images and backups are being moved; try again");
  status all = ok();
  for (const auto* name : {"backups", "images"}) {
    auto wanted = wanted_place(s, self, data_dir, "storage." + std::string(name) + "_volume", name);
    auto done = wanted ? settle(data_dir, name, *wanted) : status(wanted.error());
    if (all) all = std::move(done);
  }
  return all;
}

}  // namespace muster::volumes
