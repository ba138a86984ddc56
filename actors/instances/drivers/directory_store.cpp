#include "actors/instances/drivers/directory_store.hpp"

#include "actors/host/instance_devices/reservations.hpp"
#include "actors/host/limits/cgroup_migration.hpp"
#include "actors/host/process/box_client.hpp"
#include "actors/instances/drivers/image_volumes.hpp"
#include "actors/instances/drivers/settling.hpp"
#include "actors/reconcile/job_failures.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/units.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/folder_modes.hpp"
#include "storage/driver_pools/driver_keys.hpp"
#include "storage/driver_volumes/mount_points.hpp"
#include "storage/driver_volumes/shared_disks.hpp"
#include "storage/driver_volumes/volumes.hpp"
#include "storage/identity.hpp"
#include "storage/images/image_files.hpp"
#include "storage/images/parts/tar_bytes.hpp"
#include "storage/instances/arrivals.hpp"
#include "storage/instances/image_texts.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/instances/trash.hpp"
#include "storage/instances/vm_files.hpp"
#include "storage/owners/provenance.hpp"
#include "storage/sizes/counted_folder.hpp"
#include "storage/threads/resource_lock.hpp"
#include "storage/write_error_watch.hpp"

#include <charconv>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::instances {

namespace {

using namespace std::chrono_literals;
constexpr auto sweep_time_max = 10min;
constexpr auto quick_time_max = 30s;
constexpr auto silence_max = 2min;  ///< of work that takes as long as there are files

/// An available pool without the instance's directory has lost the files: the pool is in memory, or
/// the pool or the data directory was set back.
void remove_dangling_link(directory_store& store, const container& c) {
  const std::filesystem::path link = container_directory(c.data_dir, c.id);
  std::error_code none;
  if (std::filesystem::is_symlink(link, none) && !std::filesystem::exists(link, none) &&
      store.check_pool(pool_of(c.data_dir, c.id)))
    std::filesystem::remove(link, none);
}

}  // namespace

status directory_store::run(const container& c, const box::request& command) {
  auto done = box::run(command, sweep_time_max);  // a volume driver may release many snapshots
  processes_->forget(c.id);
  return done;
}

/// Runs a command for as long as it reports progress.
status directory_store::run_long(const container& c, const box::request& command,
                                 const part_sink& take) {
  auto done = box::run_into(command, silence_max, take);
  processes_->forget(c.id);
  return done;
}

status directory_store::activate_root(const container& c) {
  const auto pool = pool_of(data_dir_, c.id);
  if (auto there = check_pool(pool); !there) return there;
  const auto directory = container_directory(data_dir_, c.id);
  const auto who = load_container_identity(directory);
  if (!who && who.error().code == errc::not_found)
    return fail(errc::not_found,
                "the instance's files are not on this member: nothing was found in " + directory);
  if (!who) return who.error();
  if (auto ours = check_container_identity(*who, c); !ours) return ours;
  return who->how == layout::overlay ? unpack(pool, c) : ok();
}

status directory_store::send_image(const container& c, const part_sink& take) {
  const auto from = unpacked_directory(data_dir_, pool_of(data_dir_, c.id), c.image);
  return box::run_into(box::send_directory{from}, silence_max, take);
}

status directory_store::receive_image(const container& c, const part_source& give) {
  if (auto there = check_pool(c.pool); !there) return there;
  return make_unpacked(c.pool, c.image, [&](const std::string& into) {
    return box::run_from(box::receive_directory{into}, silence_max, give);
  });
}

void directory_store::restore_pool_link(const container& c) const {
  const auto directory = container_directory(data_dir_, c.id);
  struct stat there{};
  if (c.pool.empty() || ::stat(directory.c_str(), &there) == 0 ||
      keeps_instances_in_data_dir(data_dir_, c.pool))
    return;
  const auto who = load_container_identity(pool_directory(data_dir_, c.pool, c.id));
  if (!who || !check_container_identity(*who, c)) return;
  // The first release linked to where the data directory was then.
  if (::lstat(directory.c_str(), &there) == 0 &&
      (!S_ISLNK(there.st_mode) || ::unlink(directory.c_str()) != 0))
    return;
  if (::symlink(link_to_pool(c.pool, c.id).c_str(), directory.c_str()) == 0)
    (void)storage::sync_directory(containers_directory(data_dir_)).ok();  // else it is made again
}

/// In the default pool the directory itself; else a link to one inside the pool.
status directory_store::make_directory(const container& c) const {
  std::error_code failed;
  const auto directory = container_directory(data_dir_, c.id);
  const auto there = pool_directory(data_dir_, c.pool, c.id);
  std::filesystem::create_directories(containers_directory(data_dir_), failed);
  ::chmod(containers_directory(data_dir_).c_str(), 0711);
  const bool is_new = !std::filesystem::is_symlink(directory, failed) &&
                      !std::filesystem::exists(directory, failed);
  if (is_new && !keeps_instances_in_data_dir(data_dir_, c.pool)) {
    std::filesystem::create_directories(there, failed);
    if (failed) return fail(errc::refused, "cannot create " + there + ": " + failed.message());
    ::chmod(std::filesystem::path(there).parent_path().c_str(), 0711);
    std::filesystem::create_directory_symlink(link_to_pool(c.pool, c.id), directory, failed);
    // What is synced later is on the disk of the pool.
    if (!failed)
      if (auto synced = storage::sync_directory(containers_directory(data_dir_)); !synced)
        return synced;
  } else if (is_new) {
    std::filesystem::create_directory(directory, failed);
  }
  if (failed) return fail(errc::refused, "cannot create " + directory + ": " + failed.message());
  if (is_new) storage::close_container(directory, 0);  // the start says whose it is
  return storage::set_keys_for_new_volumes(directory, storage::root_volume_keys(c.config));
}

/// Ids begin again in each cluster, and repeat after the records were set back. The files of
/// another instance with this id stay under another name.
status directory_store::set_strangers_aside(const container& c) const {
  const auto directory = container_directory(data_dir_, c.id);
  const auto who = load_container_identity(directory);
  if (!who || who->cluster.empty() || (who->cluster == c.cluster && who->instance == c.uuid))
    return ok();
  const bool is_of_this_cluster = who->cluster == c.cluster;
  if (const auto pid = processes_->pid_of(c.id); pid != 0)
    return fail(errc::refused,
                (is_of_this_cluster ? "an instance without a record"
                                    : "a container of another cluster, " + who->cluster + ",") +
                    " is running from " + directory + " as process " + std::to_string(pid));
  std::error_code failed;
  const auto real = std::filesystem::canonical(directory, failed);
  if (!failed)
    std::filesystem::rename(
        real, real.string() + ".of-" + (is_of_this_cluster ? who->instance : who->cluster), failed);
  if (!failed && std::filesystem::is_symlink(directory)) std::filesystem::remove(directory, failed);
  if (failed) return fail(errc::refused, "cannot move " + directory + ": " + failed.message());
  return make_directory(c);
}

/// Whose files lie in its place; they become its own if there are none.
result<container_identity> directory_store::identify(const container& c) {
  const auto directory = container_directory(data_dir_, c.id);
  auto who = load_container_identity(directory);
  if (who) {
    auto ours = check_container_identity(*who, c);
    return ours ? who : result<container_identity>(ours.error());
  }
  if (who.error().code != errc::not_found) return who;
  if (!holds_nothing_own(directory))
    return fail(errc::refused,
                directory + " contains files of an unknown instance: move them elsewhere");
  auto how = layout_on(c, pool_of(data_dir_, c.id), directory);
  if (!how) return how.error();
  const container_identity fresh{c.cluster, c.uuid, c.generation, *how,
                                 storage::record_creation(data_dir_, directory)};
  auto stored = store_container_identity(directory, fresh);
  return stored ? result<container_identity>(fresh) : stored.error();
}

/// Asked once for each pool; the file system it lies on does not change.
/// @param directory of a container there
result<layout> directory_store::layout_on(const container& c, const std::string& pool,
                                          const std::string& directory) {
  if (c.is_machine()) return layout::copy;                         // a disk is one file
  if (storage::shared_pool_at(directory)) return layout::overlay;  // all members must agree
  const storage::resource_lock one_at_a_time(storage::lock_kind::pool_layout, pool,
                                             storage::program_lock_timeout);
  MUSTER_TRY(one_at_a_time);  // the first caller probes for all
  if (const auto known = layouts_.find(pool)) return *known;
  int exit_code = 0;
  const auto probed = box::run(box::probe_overlay{directory}, quick_time_max, -1, &exit_code);
  if (!probed && exit_code != box::no_overlays) return probed.error();
  const auto how = probed ? layout::overlay : layout::copy;
  layouts_.put(pool, how);
  return how;
}

result<container_identity> directory_store::take_place(const container& c) {
  if (auto settled = settle_in_pool(c); !settled) return settled.error();
  std::error_code ignored;
  const auto directory = container_directory(data_dir_, c.id);
  const auto pool =
      std::filesystem::is_symlink(directory, ignored) ? pool_of(data_dir_, c.id) : c.pool;
  if (auto there = check_pool(pool); !there) return there.error();
  if (auto made = make_directory(c); !made) return made.error();
  if (auto aside = set_strangers_aside(c); !aside) return aside.error();
  auto who = identify(c);
  if (!who) return who.error();
  if (is_still_in_mirror(directory))
    if (auto laid = box::run_into(box::promote_mirror{directory}, silence_max); !laid)
      return laid.error();
  if (auto opened = install_arrived_trees(c); !opened) return opened.error();
  return who;
}

status directory_store::prepare_takeover(const container& c) {
  auto done = check_pool(c.pool);
  if (done) done = settle_in_pool(c);
  const auto who = load_container_identity(container_directory(data_dir_, c.id));
  if (done && who && who->generation < c.generation) done = discard_outdated_files(c);
  // What an aborted transfer has left must not take the place of the shared disks.
  if (const auto left = container_directory(data_dir_, c.id); done && holds_nothing_own(left))
    done = move_to_trash(data_dir_, c.id);
  const auto own = done ? take_place(c) : done.error();
  return own ? ok() : own.error();
}

status directory_store::create(const container& c) {
  prepare_cgroup_migration();  // mostly it is started at once
  const auto directory = container_directory(data_dir_, c.id);
  // A VM needs no image once it has its disk, or has received the disk from another member.
  const bool has_disk =
      c.is_machine() && (!c.tree.empty() || vms::path_exists(directory + "/rootfs") ||
                         vms::path_exists(directory + "/" + arrived_name));
  const auto who = take_place(c);
  if (!who) return who.error();
  if (has_disk) return ok();
  std::error_code ignored;
  if (auto unpacked = unpack(pool_of(data_dir_, c.id), c); !unpacked) return unpacked;
  if (auto kept = mark_image_volume(data_dir_, pool_of(data_dir_, c.id), c.image, false); !kept)
    return kept;
  if (who->how == layout::copy) return run_long(c, box::create_root{c});
  std::filesystem::create_directory(directory + "/rootfs", ignored);  // what is mounted there later
  const bool is_needed_now = storage::shared_pool_at(directory) ||
                             !storage::root_volume_keys(c.config).empty() ||
                             units::is_true(value_in(c.config, "rootfs.full_copy"));
  if (!c.tree.empty() || !is_needed_now) return ok();
  auto first = c;  // other pools create the upper layer at its first use
  first.tree = tree_name(c, who->how);
  return run_long(c, box::renew_root{first, {}, {}});
}

status directory_store::publish(const container& c, const publish_request& what) {
  const auto pool = pool_of(data_dir_, c.id);
  if (auto there = check_pool(pool); !there) return there;
  const auto who = load_container_identity(container_directory(data_dir_, c.id));
  if (!who) return who.error();
  if (who->how == layout::overlay || (!c.is_machine() && storage::has_image(data_dir_, c.image)))
    if (auto unpacked = unpack(pool, c); !unpacked) return unpacked;
  auto metadata = storage::changed_metadata(metadata_of(c), what.metadata);
  if (!metadata) return metadata.error();
  box::publish request{c, what.compression, *std::move(metadata), !what.snapshot.empty()};
  if (request.is_snapshot) request.target.tree = what.snapshot;
  const auto write = [&](const std::string& compression, const part_sink& take) {
    request.compression = compression;
    return run_long(c, request, take);
  };
  if (what.begin_root) {
    request.omits_root = true;
    auto done = write(what.compression == "squashfs" ? "xz" : what.compression, what.take);
    if (done) done = what.begin_root();
    if (!done) return done;
    std::swap(request.omits_root, request.omits_metadata);
    if (c.is_machine()) return write("none", what.take);  // a qcow2 file
  }
  return storage::pack_archive(what.compression, data_dir_, write, what.take);
}

status directory_store::copy_files(const container& c, const std::string& to,
                                   const std::string& from, const std::string& into) {
  if (auto there = check_pool(pool_of(data_dir_, c.id)); !there) return there;
  auto copied = run_long(c, box::copy_root{c, from, to, into});
  if (!copied || into.empty()) return copied;
  const auto source = storage::volume_pool_at(container_directory(data_dir_, c.id));
  const auto target = storage::volume_pool_at(into);
  return source && target && source->directory == target->directory
             ? storage::separate_from_origin(into + "/" + to)
             : ok();
}

/// The copy is deleted before the file system is synced, so it seldom reaches the disk. The sync
/// reports whether the kernel has lost a part that it did write.
status directory_store::with_temporary_copy(const container& c, const std::string& tree,
                                            const std::function<status()>& read) {
  const auto directory = container_directory(data_dir_, c.id);
  if (c.is_machine() || storage::volume_pool_at(directory))
    return instance_store::with_temporary_copy(c, tree, read);
  if (auto there = check_pool(pool_of(data_dir_, c.id)); !there) return there;
  const storage::write_error_watch disk(directory);
  auto done = run_long(c, box::copy_root{.target = c, .to = tree, .is_temporary = true});
  if (done) done = read();
  (void)run_long(c, box::drop_trees{c, {tree}, true}).ok();  // else the instance's upkeep does
  return done ? disk.sync() : done;
}

status directory_store::create_fresh_root(const container& c, const container& before) {
  const auto pool = pool_of(data_dir_, c.id);
  if (auto there = check_pool(pool); !there) return there;
  if (const auto who = load_container_identity(container_directory(data_dir_, c.id));
      !who && who.error().code == errc::not_found) {  // its server has lost them
    std::error_code none;
    const auto directory = container_directory(data_dir_, c.id);
    if (!std::filesystem::exists(directory, none)) std::filesystem::remove(directory, none);
    if (auto made = make_directory(c); !made) return made;
    if (auto own = identify(c); !own) return own.error();
  }
  if (auto unpacked = unpack(pool, c); !unpacked) return unpacked;
  box::renew_root request{c, before.image, before.tree};
  if (is_application(c.config) && is_application(before.config))
    request.image_volumes = image_volumes_of(before.config);
  return run_long(c, request);
}

status directory_store::copy_to_pool(const container& now, const container& next,
                                     const std::vector<std::string>& snapshots) {
  if (auto there = check_pool(next.pool); !there) return there;
  auto who = load_container_identity(container_directory(data_dir_, now.id));
  if (!who) return who.error();
  const auto place = begin_gathering(next);
  if (!place) return place.error();
  if (auto stored =
          storage::set_keys_for_new_volumes(*place, storage::root_volume_keys(next.config));
      !stored)
    return stored;
  const auto can = layout_on(next, next.pool, *place);
  if (!can) return can.error();
  if (*can != who->how) return different_layouts();
  if (auto brought = provide_unpacked_image(next, now.id); !brought) return brought;
  const auto own = tree_name(now, who->how);
  // A VM's saved memory is copied only if the source is named.
  if (auto kept = copy_files(now, own, now.is_machine() ? own : "", *place); !kept) return kept;
  for (const auto& tree : snapshots)
    if (auto kept = copy_files(now, tree, tree, *place); !kept) return kept;
  who->generation = next.generation;
  who->birth = storage::record_creation(data_dir_, *place);
  return store_container_identity(*place, *who);
}

status directory_store::unpack_backup(const container& c, const backup_request& what) {
  if (auto there = check_pool(pool_of(data_dir_, c.id)); !there) return there;
  return run_long(c, box::unpack_backup{c, what.file, what.snapshots});
}

status directory_store::send_to_server(const container& c, const backup_request& what) {
  const auto pool = pool_of(data_dir_, c.id);
  if (auto there = check_pool(pool); !there) return there;
  const auto who = load_container_identity(container_directory(data_dir_, c.id));
  if (!who) return who.error();
  if (who->how == layout::overlay)
    if (auto unpacked = unpack(pool, c); !unpacked) return unpacked;
  for (const auto& [tree, nowhere] : what.snapshots) {
    box::rsync_send request{c, what.rsync};
    request.target.tree = tree;
    if (auto sent = box::run_with(request, silence_max, what.talk); !sent) return sent;
  }
  return ok();
}

status directory_store::receive(const container& c, const backup_request& what) {
  if (auto there = check_pool(pool_of(data_dir_, c.id)); !there) return there;
  for (std::size_t i = 0; i < what.snapshots.size(); ++i) {
    const auto& [like, tree] = what.snapshots[i];
    if (i == 0 || !like.empty())
      if (auto begun = run_long(c, box::rsync_seed{c, like}); !begun) return begun;
    const bool is_last = i + 1 == what.snapshots.size();
    if (auto received = box::run_with(box::rsync_receive{c, what.rsync}, silence_max, what.talk);
        !received)
      return received;
    if (tree.empty()) continue;
    if (auto kept = run_long(c, box::rsync_keep{c, tree, is_last}); !kept) return kept;
  }
  return ok();
}

status directory_store::drop(const container& c, const std::vector<std::string>& trees) {
  if (trees.empty()) return ok();
  if (auto there = check_pool(pool_of(data_dir_, c.id)); !there) return there;
  return run_long(c, box::drop_trees{c, trees});
}

status directory_store::back_up(const container& c, const backup_request& what) {
  const auto pool = pool_of(data_dir_, c.id);
  if (auto there = check_pool(pool); !there) return there;
  const auto who = load_container_identity(container_directory(data_dir_, c.id));
  if (!who) return who.error();
  if (who->how == layout::overlay)
    if (auto unpacked = unpack(pool, c); !unpacked) return unpacked;
  const auto write = [&](const std::string& compression, const part_sink& take) {
    return run_long(c,
                    box::backup{c, what.tree, what.index, what.config, metadata_of(c), compression,
                                what.snapshots, what.volumes},
                    take);
  };
  return storage::pack_archive(what.compression, data_dir_, write, what.take);
}

status directory_store::send(const container& c,
                             const std::vector<std::pair<std::string, std::string>>& trees,
                             const std::function<status(std::string_view)>& take) {
  if (auto there = check_pool(pool_of(data_dir_, c.id)); !there) return there;
  return run_long(c, box::send_trees{c, trees}, take);
}

result<layout> directory_store::layout_for(const container& c) {
  if (auto there = check_pool(c.pool); !there) return there.error();
  remove_dangling_link(*this, c);
  if (auto made = make_directory(c); !made) return made.error();
  if (auto aside = set_strangers_aside(c); !aside) return aside.error();
  return layout_on(c, pool_of(data_dir_, c.id), container_directory(data_dir_, c.id));
}

status directory_store::receive_transfer(const container& c, layout how, std::uint64_t carried,
                                         const part_source& give) {
  const auto directory = container_directory(data_dir_, c.id);
  if (const auto linked = layout_for(c); !linked)
    return linked.error();  // the pool may have older files
  const auto who = load_container_identity(directory);
  if (who && (carried == 0 || who->generation < carried))
    return fail(
        errc::refused,
        directory +
            " contains instance files that no other member has taken over: move them elsewhere");
  if (who && who->generation > c.generation)
    return fail(errc::refused,
                directory +
                    " contains later files of the instance, from before the cluster's records were "
                    "set back. Try again once \"incus admin recover\" on that member offers them");
  if (who)
    if (auto left = discard_outdated_files(c); !left) return left;
  auto can = layout_for(c);
  if (!can) return can.error();
  return *can == how ? take_parcel(c, how, give) : status(different_layouts());
}

status directory_store::receive_replacement(const container& c, layout how,
                                            const std::string& own_tree, const part_source& give) {
  if (auto there = check_pool(pool_of(data_dir_, c.id)); !there) return there;
  const auto who = load_container_identity(container_directory(data_dir_, c.id));
  if (!who) return who.error();
  if (auto ours = check_container_identity(*who, c); !ours) return ours;
  auto next = c;
  next.tree = own_tree;
  return who->how == how ? take_parcel(next, how, give) : status(different_layouts());
}

status directory_store::take_parcel(const container& c, layout how, const part_source& give) {
  return box::run_from(box::receive_trees{c, how}, silence_max, give);
}

status directory_store::discard_outdated_files(const container& c) {
  const auto directory = container_directory(data_dir_, c.id);
  const auto who = load_container_identity(directory);
  if (who && who->instance == c.uuid && who->generation < c.generation &&
      storage::shared_pool_at(directory))
    for (const auto& tree : trees_in(directory))
      if (auto ceded = storage::cede_disk(directory + "/" + tree); !ceded) return ceded;
  release(c);
  return run(c, box::discard_outdated{c});
}

status directory_store::remove(const container& c) {
  release(c);
  remove_dangling_link(*this, c);
  return run(c, box::remove{c});
}

void directory_store::sweep_trash(const std::string& pool) {
  const auto swept = box::run(box::sweep_trash{data_dir_, pool}, sweep_time_max);
  reconcile::record_job(
      {pool.empty() ? "empty the trash" : "empty the trash of storage pool " + pool},
      swept ? ok() : status(swept.error()));
}

std::shared_ptr<void> directory_store::block_file_access(object_id id) {
  const auto turn = [this, id] { shut_.update(id, [](unsigned& count) { ++count; }); };
  turn();
  return {nullptr, [turn](void*) { turn(); }};
}

result<int> directory_store::begin_file_server(const box::request& command) {
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return fail(errc::unavailable,
                std::string("failed to create a socket: ") + std::strerror(errno));
  const storage::descriptor theirs(ends[1]);
  if (auto good = box::run(command, quick_time_max, theirs.fd); !good) {
    ::close(ends[0]);
    return good.error();
  }
  return ends[0];
}

result<int> directory_store::files_below(const std::string& folder) {
  return begin_file_server(box::serve_directory{folder});
}

result<int> directory_store::serve_files(const container& c) {
  const auto turns = [&] { return shut_.get(c.id); };
  const auto before = turns();
  const auto pool = pool_of(data_dir_, c.id);
  if (auto there = check_pool(pool); !there) return there.error();
  const auto who = load_container_identity(container_directory(data_dir_, c.id));
  if (!who)  // they are to come, or have just gone
    return fail(errc::unavailable, "the instance's files are not on this member; try again");
  if (const auto directory = container_directory(data_dir_, c.id);
      storage::shared_pool_at(directory) &&
      !storage::is_mounted_on(directory + "/" + tree_name(c, who->how)))
    return fail(errc::unavailable,
                "the instance's disk is not attached on this member yet; try again");
  if (who->how == layout::overlay)
    if (auto unpacked = unpack(pool, c); !unpacked) return unpacked.error();
  auto begun = begin_file_server(box::serve_files{c});
  if (!begun || (before % 2 == 0 && turns() == before)) return begun;
  ::close(*begun);
  return fail(errc::busy, "the instance is being moved or restored; try again");
}

}  // namespace muster::instances
