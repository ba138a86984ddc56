#include "actors/pools/volumes/volume_files.hpp"

#include "actors/host/process/box_client.hpp"
#include "actors/host/process/process.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/shared_pools.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/driver_pools/driver_keys.hpp"
#include "storage/driver_volumes/volumes.hpp"
#include "storage/identity.hpp"
#include "storage/images/parts/tar_bytes.hpp"
#include "storage/instances/trash.hpp"
#include "storage/owners/pool_mark.hpp"
#include "storage/owners/provenance.hpp"
#include "storage/sizes/counted_folder.hpp"
#include "storage/write_error_watch.hpp"

#include <cerrno>
#include <cstring>
#include <ctime>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <set>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::volumes {

namespace fs = std::filesystem;

namespace {

using namespace std::chrono_literals;
constexpr auto silence_max = 2min;  ///< of a copy
constexpr mode_t passage = 0711;

status note_owner(const place& where, const std::string& cluster, const std::string& birth) {
  return instances::store_container_identity(
      where.directory(), {cluster, where.uuid, 1, instances::layout::overlay, birth});
}

/// Says whose it is, so that another cluster leaves it alone.
status begin(const place& where, const std::string& cluster) {
  const auto directory = where.directory();
  const auto above = fs::path(directory).parent_path();
  std::error_code failed;
  fs::create_directories(above, failed);
  const auto birth = storage::record_creation(where.data_dir, directory);  // or nobody removes it
  const auto counted = fs::exists(directory, failed)
                           ? result<bool>(true)
                           : storage::make_counted(directory, where.config);
  if (!counted) return counted.error();
  if (!*counted) fs::create_directory(directory, failed);
  if (failed) return fail(errc::refused, "cannot create " + directory + ": " + failed.message());
  ::chmod(above.c_str(), passage);
  fault_point("volume.before_identity");
  if (auto known = note_owner(where, cluster, birth); !known) return known;
  return storage::sync_directory(above);
}

std::set<std::string> named(const state_view& s) {
  std::set<std::string> all;
  for (const auto& v : s.all<volume>()) all.insert(v.uuid);
  for (const auto& v : s.all<volume_snapshot>()) all.insert(v.uuid);
  return all;
}

/// All that lie in pools of this server.
void each_folder(const std::string& data_dir, const std::function<void(const place&)>& look) {
  for (const auto& pool : storage::own_pools(data_dir)) {
    std::error_code none;
    for (const auto& entry : fs::directory_iterator(paths::pool(data_dir, pool) + "/custom", none))
      look({data_dir, pool, entry.path().filename().string()});
  }
}

/// Begun, and nothing has come yet: not even whose it is.
bool is_cut_short(const place& what, const failure& unknown) {
  return unknown.code == errc::not_found && ::access(what.files().c_str(), F_OK) != 0;
}

}  // namespace

std::string place::directory() const { return paths::volume(data_dir, pool, uuid); }

status make(const place& where, const std::string& cluster) {
  if (auto room = storage::check_room(paths::pool(where.data_dir, where.pool), 0); !room)
    return room;
  if (auto begun = begin(where, cluster); !begun) return begun;
  if (::mkdir(where.files().c_str(), passage) != 0)
    return fail(errc::refused, "cannot create " + where.files() + ": " + std::strerror(errno));
  ::chmod(where.files().c_str(), passage);
  return storage::sync_directory(where.directory());
}

status set_owner(const place& where, const folder_owner& of) {
  const auto files = where.files();
  if (::chown(files.c_str(), of.uid, of.gid) == 0 && ::chmod(files.c_str(), of.mode) == 0)
    return storage::sync_directory(files);
  return fail(errc::refused, "cannot set the owner of " + files + ": " + std::strerror(errno));
}

std::string disk_in(const place& where) { return where.files() + "/disk"; }

status grow_disk(const place& where, std::uint64_t bytes) {
  const auto path = disk_in(where);
  struct stat about{};
  // Earlier releases imported any kind of file, and opening a named pipe would block.
  if (::lstat(path.c_str(), &about) == 0 && !S_ISREG(about.st_mode))
    return fail(errc::refused,
                "The disk " + path + " is not a regular file: delete its storage volume");
  const storage::descriptor disk(
      ::open(path.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (disk.fd < 0 || ::fstat(disk.fd, &about) != 0)
    return fail(errc::unavailable, "cannot open " + path + ": " + std::strerror(errno));
  const auto has = static_cast<std::uint64_t>(about.st_size);
  if (has > bytes) return fail(errc::bad_request, "Block volumes cannot be shrunk");
  if (has < bytes &&
      (::ftruncate(disk.fd, static_cast<off_t>(bytes)) != 0 || ::fsync(disk.fd) != 0))
    return fail(errc::refused, "cannot resize " + path + ": " + std::strerror(errno));
  return storage::sync_directory(where.files());
}

status make_of_file(const place& where, const std::string& cluster, const std::string& file) {
  std::error_code failed;
  const auto bytes = fs::file_size(file, failed);
  const auto pool = paths::pool(where.data_dir, where.pool);
  if (auto room = storage::check_room(pool, failed ? 0 : bytes); !room) return room;
  if (auto made = make(where, cluster); !made) return made;
  const storage::write_error_watch disk(where.directory());
  if (!fs::copy_file(file, disk_in(where), failed))
    return fail(errc::refused, "cannot create " + disk_in(where) + ": " + failed.message());
  fs::permissions(disk_in(where), fs::perms::owner_read | fs::perms::owner_write, failed);
  return disk.sync();
}

namespace {

constexpr const char* unfinished = "/files.new";

/// While they are held, they are not left over.
result<std::vector<volume_lock>> begin_all(const places& all, const std::string& cluster) {
  std::vector<volume_lock> held;
  for (const auto& one : all) {
    if (auto begun = begin(one, cluster); !begun) return begun.error();
    auto lock = volume_lock::take(one.directory());
    if (!lock) return lock.error();
    held.push_back(*std::move(lock));
  }
  return held;
}

/// All have come.
status finish(const places& all) {
  for (const auto& one : all) {
    if (::rename((one.directory() + unfinished).c_str(), one.files().c_str()) != 0)
      return fail(errc::refused, "cannot create " + one.files() + ": " + std::strerror(errno));
    if (auto synced = storage::sync_directory(one.directory()); !synced) return synced;
  }
  return ok();
}

status clone_all(const std::vector<storage::anchor>& from, const places& to,
                 const std::string& cluster, bool is_user_copy) {
  std::vector<volume_lock> held;
  for (std::size_t i = 0; i < from.size(); ++i) {
    const auto birth = storage::record_creation(to[i].data_dir, to[i].directory());
    const auto duplicate = is_user_copy ? storage::copy_volume : storage::clone_volume;
    auto cloned = duplicate(from[i], to[i].directory(), [&](const std::string& clone) -> status {
      auto lock = volume_lock::take(clone);
      if (!lock) return lock.error();
      held.push_back(*std::move(lock));
      for (const char* of_source :
           {instances::record_name, instances::replaced_name, instances::lost_name})
        ::unlink((clone + of_source).c_str());
      return instances::store_container_identity(
          clone, {cluster, to[i].uuid, 1, instances::layout::overlay, birth});
    });
    if (!cloned) return cloned;
  }
  return ok();
}

status clone_or_copy(const places& from, const places& to, const std::string& cluster,
                     bool is_user_copy) {
  std::vector<storage::anchor> sources;
  for (std::size_t i = 0; i < from.size(); ++i)
    if (auto source = storage::clone_source(from[i].directory(), to[i].directory());
        source && storage::has_same_format(from[i].config, to[i].config) &&
        ::access(to[i].directory().c_str(), F_OK) != 0)
      sources.push_back(*std::move(source));
  if (sources.size() == from.size()) return clone_all(sources, to, cluster, is_user_copy);
  const auto held = begin_all(to, cluster);
  if (!held) return held.error();
  for (std::size_t i = 0; i < from.size(); ++i)
    if (auto copied = copy_folder(from[i].files(), to[i].directory() + unfinished); !copied)
      return copied;
  return finish(to);
}

}  // namespace

status copy(const place& from, const place& to, const std::string& cluster) {
  return clone_or_copy({from}, {to}, cluster, false);
}

status copy(const places& from, const places& to, const std::string& cluster) {
  return clone_or_copy(from, to, cluster, true);
}

status send(const places& from, const std::function<status(std::string_view)>& take) {
  box::send_directories request{fs::path(from[0].directory()).parent_path()};
  for (const auto& one : from) request.names.push_back(one.uuid + "/files");
  return box::run_into(request, silence_max, take);
}

/// They are numbered on their way.
status take(const places& to, const std::string& cluster, const part_source& give) {
  if (auto room = storage::check_room(paths::pool(to[0].data_dir, to[0].pool), 0); !room)
    return room;
  const auto held = begin_all(to, cluster);
  if (!held) return held.error();
  box::receive_directory request{fs::path(to[0].directory()).parent_path()};
  for (const auto& one : to) request.names.push_back(one.uuid + unfinished);
  auto taken = box::run_from(request, silence_max, give);
  return taken ? finish(to) : taken;
}

status pack(const places& from, const std::vector<std::string>& names, const std::string& index,
            const std::string& compression, const std::function<status(std::string_view)>& take) {
  box::pack_directories request{compression, index};
  for (std::size_t i = 0; i < from.size(); ++i)
    request.directories.emplace_back(from[i].files(), names[i]);
  const auto write = [&](const std::string& used, const part_sink& to) {
    request.compression = used;
    return box::run_into(request, silence_max, to);
  };
  return storage::pack_archive(compression, from[0].data_dir, write, take);
}

status unpack(const std::string& file, const std::vector<std::string>& names, const places& to,
              const std::string& cluster) {
  const auto held = begin_all(to, cluster);
  if (!held) return held.error();
  for (std::size_t i = 0; i < to.size(); ++i) {
    const storage::write_error_watch disk(to[i].directory());
    const auto here = to[i].directory() + unfinished;
    if (::mkdir(here.c_str(), 0700) != 0)
      return fail(errc::refused, "cannot create " + here + ": " + std::strerror(errno));
    auto unpacked = box::run_into(box::unpack_directory{file, names[i], here}, silence_max);
    if (!unpacked) return unpacked;
    if (::rename((here + "/rootfs").c_str(), to[i].files().c_str()) != 0)
      return fail(errc::refused, "cannot create " + to[i].files() + ": " + std::strerror(errno));
    ::rmdir(here.c_str());
    if (auto synced = disk.sync(); !synced) return synced;
  }
  return ok();
}

status hand_out(const places& from, const box::rsync_options& way, const talker& talk) {
  for (const auto& one : from)
    if (auto given = box::run_with(box::rsync_send_directory{one.files(), way}, silence_max, talk);
        !given)
      return given;
  return ok();
}

/// Receives each pass into the last directory. A pass whose place has no uuid is not kept.
status receive(const places& to, const std::string& cluster, const box::rsync_options& way,
               const talker& talk) {
  auto kept = to;
  std::erase_if(kept, [](const place& one) { return one.uuid.empty(); });
  const auto held = begin_all(kept, cluster);
  if (!held) return held.error();
  const auto& last = to.back();
  const storage::write_error_watch disk(last.directory());
  if (::mkdir(last.files().c_str(), passage) != 0)
    return fail(errc::refused, "cannot create " + last.files() + ": " + std::strerror(errno));
  for (const auto& one : to) {
    if (auto taken =
            box::run_with(box::rsync_receive_directory{last.files(), way}, silence_max, talk);
        !taken)
      return taken;
    if (&one == &last || one.uuid.empty()) continue;
    if (auto copied = copy_folder(last.files(), one.directory() + unfinished); !copied)
      return copied;
  }
  if (auto synced = disk.sync(); !synced) return synced;
  return finish({kept.begin(), kept.end() - 1});
}

status copy_folder(const std::string& from, const std::string& to) {
  return box::run_into(box::copy_directory{from, to}, silence_max);
}

status adopt(const place& what, const std::string& cluster) {
  for (const char* mark :
       {instances::replaced_name, instances::lost_name, instances::unreplicated_name})
    ::unlink((what.directory() + mark).c_str());
  return note_owner(what, cluster, storage::record_creation(what.data_dir, what.directory()));
}

status check_there(const places& all) {
  for (const auto& one : all)
    if (::access(one.files().c_str(), F_OK) != 0)
      return fail(errc::not_found, one.files() + " does not exist");
  return ok();
}

status keep_waiting(const places& all) {
  for (const auto& one : all) {
    const auto alone = volume_lock::take(one.directory());  // nobody throws it away meanwhile
    if (!alone) return alone.error();
    if (auto noted = storage::record_arrival(one.data_dir, one.directory()); !noted) return noted;
  }
  return check_there(all);
}

void own(const place& what) {
  const auto directory = what.directory();
  const auto who = instances::load_container_identity(directory);
  if (!who) return;
  const auto was = storage::load_provenance(what.data_dir, directory);
  storage::provenance wanted{storage::lineage_id_of(what.data_dir), who->birth};
  if (was) wanted.moved_to = was->moved_to;
  if (was == wanted) return;
  (void)storage::store_provenance(what.data_dir, directory, wanted).ok();  // else at the next start
}

status note_move(const place& what, const std::string& uuid) {
  auto was = storage::load_provenance(what.data_dir, what.directory());
  if (!was || was->moved_to == uuid) return ok();  // files without a provenance stay anyway
  was->moved_to = uuid;
  return storage::store_provenance(what.data_dir, what.directory(), *was)
      .context("Failed to record the move of " + what.directory());
}

void cancel_move(const place& what) {
  ignore_error(note_move(what, ""), "the upkeep finds the volume still here, and tries again");
}

std::vector<moved> moved_away(const std::string& data_dir) {
  std::vector<moved> all;
  each_folder(data_dir, [&](const place& one) {
    if (const auto was = storage::load_provenance(data_dir, one.directory());
        was && !was->moved_to.empty())
      all.push_back({one, was->moved_to});
  });
  return all;
}

status move_to_trash(const place& what) {
  auto moved = instances::move_to_pool_trash(what.data_dir, what.pool, what.directory());
  if (moved) storage::remove_provenance(what.data_dir, what.directory());
  return moved;
}

status throw_replaced(const place& what) {
  std::ofstream(what.directory() + instances::replaced_name).close();
  return move_to_trash(what);
}

status remove_unrecorded(const place& what) {
  const auto pool = paths::pool(what.data_dir, what.pool);
  MUSTER_TRY(instances::remove_at_once(what.data_dir, pool + "/trash", what.directory()));
  // Without its provenance, a directory that a power cut brings back would stay for good.
  const auto synced = storage::sync_directory(pool + "/custom");
  if (!synced && synced.error().code != errc::not_found) return synced;
  storage::remove_provenance(what.data_dir, what.directory());
  return ok();
}

std::vector<place> left_over(const state_view& s, const std::string& data_dir,
                             const std::string& shared_pool) {
  std::vector<place> all;
  std::optional<std::set<std::string>> known;  // most servers have none
  const auto cluster_uuid = s.only<cluster>().value_or(cluster{}).uuid;
  each_folder(data_dir, [&](const place& one) {
    if (!known) known = named(s);
    if (known->contains(one.uuid)) return;
    if (shared_pool.empty() ? is_shared_pool(s, one.pool) : one.pool != shared_pool) return;
    const auto was = storage::load_provenance(data_dir, one.directory());
    if (!was || !was->moved_to.empty()) return;
    const auto who = instances::load_container_identity(one.directory());
    const bool is_own = who ? who->cluster == cluster_uuid : is_cut_short(one, who.error());
    if (is_own &&
        storage::is_created_here(data_dir, one.directory(), who ? who->birth : was->creation_token))
      all.push_back(one);
  });
  return all;
}

}  // namespace muster::volumes
