#include "actors/volumes/volume_files.hpp"

#include "actors/instances/box/process.hpp"
#include "actors/instances/trash.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/identity.hpp"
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
  const auto counted =
      fs::exists(directory, failed) ? result<bool>(true) : storage::make_counted(directory);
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
    for (const auto& entry :
         fs::directory_iterator(data_dir + "/storage-pools/" + pool + "/custom", none))
      look({data_dir, pool, entry.path().filename().string()});
  }
}

/// Begun, and nothing has come yet: not even whose it is.
bool is_cut_short(const place& what, const failure& unknown) {
  return unknown.code == errc::not_found && ::access(what.files().c_str(), F_OK) != 0;
}

}  // namespace

std::string place::directory() const {
  return data_dir + "/storage-pools/" + pool + "/custom/" + uuid;
}

status make(const place& where, const std::string& cluster) {
  if (auto room = storage::check_room(where.data_dir + "/storage-pools/" + where.pool, 0); !room)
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
  const storage::descriptor disk(
      ::open(path.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  struct stat about{};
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
  const auto pool = where.data_dir + "/storage-pools/" + where.pool;
  if (auto room = storage::check_room(pool, failed ? 0 : bytes); !room) return room;
  if (auto made = make(where, cluster); !made) return made;
  const storage::write_error_watch disk(where.directory());
  if (!fs::copy_file(file, disk_in(where), failed))
    return fail(errc::refused, "cannot create " + disk_in(where) + ": " + failed.message());
  fs::permissions(disk_in(where), fs::perms::owner_read | fs::perms::owner_write, failed);
  return disk.sync();
}

status copy(const place& from, const place& to, const std::string& cluster) {
  return copy(places{from}, places{to}, cluster);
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

}  // namespace

status copy(const places& from, const places& to, const std::string& cluster) {
  const auto held = begin_all(to, cluster);
  if (!held) return held.error();
  for (std::size_t i = 0; i < from.size(); ++i)
    if (auto copied = copy_folder(from[i].files(), to[i].directory() + unfinished); !copied)
      return copied;
  return finish(to);
}

status send(const places& from, const std::function<status(std::string_view)>& take) {
  std::vector<std::string> words{"send-folders",
                                 fs::path(from[0].directory()).parent_path().string()};
  for (const auto& one : from) words.push_back(one.uuid + "/files");
  return instances::ended_well(instances::run_box_into(words, silence_max, {}, take));
}

/// They are numbered on their way.
status take(const places& to, const std::string& cluster, const instances::part_source& give) {
  if (auto room = storage::check_room(to[0].data_dir + "/storage-pools/" + to[0].pool, 0); !room)
    return room;
  const auto held = begin_all(to, cluster);
  if (!held) return held.error();
  std::vector<std::string> words{"take-folder", fs::path(to[0].directory()).parent_path().string()};
  for (std::size_t i = 0; i < to.size(); ++i)  // nothing is renamed into what is counted
    words.push_back("--transform=s,^" + std::to_string(i) + "\\(/\\|$\\)," + to[i].uuid +
                    unfinished + "\\1,S");
  auto taken = instances::ended_well(instances::run_box_from(words, silence_max, {}, give));
  return taken ? finish(to) : taken;
}

status pack(const places& from, const std::vector<std::string>& names, const std::string& index,
            const std::string& compression, const std::function<status(std::string_view)>& take) {
  std::vector<std::string> words{"pack-folders", compression};
  for (std::size_t i = 0; i < from.size(); ++i)
    words.insert(words.end(), {from[i].files(), names[i]});
  return instances::ended_well(instances::run_box_into(words, silence_max, index, take));
}

status unpack(const std::string& file, const std::vector<std::string>& names, const places& to,
              const std::string& cluster) {
  const auto held = begin_all(to, cluster);
  if (!held) return held.error();
  const storage::write_error_watch disk(to.front().directory());
  for (std::size_t i = 0; i < to.size(); ++i) {
    const auto here = to[i].directory() + unfinished;
    if (::mkdir(here.c_str(), 0700) != 0)
      return fail(errc::refused, "cannot create " + here + ": " + std::strerror(errno));
    auto unpacked = instances::ended_well(
        instances::run_box_into({"unpack-folder", file, names[i], here}, silence_max, {},
                                [](std::string_view) { return ok(); }));
    if (!unpacked) return unpacked;
    if (::rename((here + "/rootfs").c_str(), to[i].files().c_str()) != 0)
      return fail(errc::refused, "cannot create " + to[i].files() + ": " + std::strerror(errno));
    ::rmdir(here.c_str());
  }
  if (auto synced = disk.sync(); !synced) return synced;
  return ok();
}

namespace {

status speak_rsync(const char* verb, const place& about, const string_map& way,
                   const instances::talker& talk) {
  std::vector<std::string> words{verb, about.files()};
  for (const char* name : {"first", "attributes", "deletions", "compression"})
    words.push_back(value_in(way, name));
  return instances::ended_well(instances::run_box_with(words, silence_max, {}, talk));
}

}  // namespace

status hand_out(const places& from, const string_map& way, const instances::talker& talk) {
  for (const auto& one : from)
    if (auto given = speak_rsync("hand-out-folder", one, way, talk); !given) return given;
  return ok();
}

/// What has come so far lies in the last.
status receive(const places& to, const std::string& cluster, const string_map& way,
               const instances::talker& talk) {
  const auto held = begin_all(to, cluster);
  if (!held) return held.error();
  const auto& last = to.back();
  const storage::write_error_watch disk(last.directory());
  if (::mkdir(last.files().c_str(), passage) != 0)
    return fail(errc::refused, "cannot create " + last.files() + ": " + std::strerror(errno));
  for (const auto& one : to) {
    if (auto taken = speak_rsync("receive-folder", last, way, talk); !taken) return taken;
    if (&one == &last) break;
    if (auto copied = copy_folder(last.files(), one.directory() + unfinished); !copied)
      return copied;
  }
  if (auto synced = disk.sync(); !synced) return synced;
  return finish({to.begin(), to.end() - 1});
}

status copy_folder(const std::string& from, const std::string& to) {
  return instances::ended_well(instances::run_box_into({"copy-folder", from, to}, silence_max, {},
                                                       [](std::string_view) { return ok(); }));
}

status adopt(const place& what, const std::string& cluster) {
  for (const char* mark : {instances::replaced_name, instances::lost_name})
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

void note_move(const place& what, const std::string& uuid) {
  auto was = storage::load_provenance(what.data_dir, what.directory());
  if (!was) return;  // then it stays anyway
  was->moved_to = uuid;
  (void)storage::store_provenance(what.data_dir, what.directory(), *was).ok();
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
  auto removed = instances::remove_at_once(
      what.data_dir, what.data_dir + "/storage-pools/" + what.pool + "/trash", what.directory());
  if (removed) storage::remove_provenance(what.data_dir, what.directory());
  return removed;
}

std::vector<place> left_over(const state_view& s, const std::string& data_dir) {
  std::vector<place> all;
  std::optional<std::set<std::string>> known;  // most servers have none
  const auto cluster_uuid = s.only<cluster>().value_or(cluster{}).uuid;
  each_folder(data_dir, [&](const place& one) {
    if (!known) known = named(s);
    if (known->contains(one.uuid)) return;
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
