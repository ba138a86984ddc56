#include "actors/drills/copy_sources.hpp"

#include "actors/drills/calls.hpp"
#include "actors/host/process/box_client.hpp"
#include "actors/instances/snapshots/keeping.hpp"
#include "actors/replicas/base_images.hpp"
#include "actors/replicas/stored_replicas.hpp"
#include "actors/state/volumes.hpp"
#include "actors/vaults/saved_record.hpp"
#include "actors/vaults/vault_runs.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/expanded.hpp"
#include "schemas/projects.hpp"
#include "schemas/replica_damage.hpp"
#include "schemas/replica_policy.hpp"
#include "schemas/vault_plan.hpp"
#include "storage/data_layout.hpp"
#include "storage/differences/tree_check.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/driver_volumes/anchors.hpp"
#include "storage/identity.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/sizes/counted_folder.hpp"

#include <cstring>
#include <fcntl.h>
#include <filesystem>

namespace muster::drills {

namespace {

constexpr auto copy_idle_timeout = std::chrono::minutes(10);

std::string directory_of(const instances::container& c) {
  return instances::container_directory(c.data_dir, c.id);
}

/// Returns the directory that holds the copies of the volumes, each under its id.
std::string volumes_in(const rehearsal& drill) {
  return paths::pool(drill.copy.data_dir, drill.copy.pool) + "/custom";
}

std::string copy_of_volume(const rehearsal& drill, object_id id) {
  return volumes_in(drill) + "/" + std::to_string(id.value);
}

status check_disk_space(const rehearsal& drill, std::uint64_t bytes) {
  constexpr std::uint64_t for_the_boot = 32U << 20;
  if (storage::check_room(drill.copy.data_dir, bytes + for_the_boot)) return ok();
  return fail(errc::busy, "too little disk space for the " +
                              std::to_string((bytes + for_the_boot) >> 20) + " MiB of the copy");
}

/// Points each disk device at the copy of its volume. A volume that was not copied is empty or, for
/// a VM, left out.
status attach_volumes(rehearsal& drill) {
  const auto s = drill.ctx.server().local_view();
  auto devices = expand(*s, drill.row).devices;
  auto disks = std::exchange(drill.copy.disks, {});
  for (auto& d : disks) {
    const auto source = value_in(devices[d.device], "source");
    if (const auto pool = value_in(devices[d.device], "pool");
        !pool.empty() || !d.directory.empty()) {
      const auto v = state::find_volume(*s, home_of(*s, drill.row.head.project, "storage.volumes"),
                                        pool, drill.row.owner, source);
      if (!v && !d.is_required) continue;
      if (!v)
        return fail(errc::not_found,
                    "the volume of the device " + in_quotes(d.device) + " does not exist");
      d.directory = copy_of_volume(drill, v->head.id);
      if (!d.below.empty()) d.host_path.replace(0, d.below.size(), d.directory + "/files");
      if (!d.below.empty()) d.below = d.directory + "/files";
      if (std::error_code failed;
          std::filesystem::create_directories(d.directory + "/files", failed)) {
        drill.report.remarks.push_back("without the data of the volume " + in_quotes(v->name));
        std::filesystem::permissions(d.directory + "/files", std::filesystem::perms::all, failed);
        if (auto* vm = drill.copy.if_vm(); vm != nullptr && vm->remove_drive(d.device)) continue;
      }
    }
    drill.copy.disks.push_back(std::move(d));
  }
  return ok();
}

/// Lets the copy's root user reach its volumes. Each volume stays closed until the start gives its
/// directory to that user.
status allow_traversal_to_volumes(const rehearsal& drill) {
  const auto directory = volumes_in(drill);
  std::error_code failed;
  for (const auto& entry : std::filesystem::directory_iterator(directory, failed))
    if (!failed) std::filesystem::permissions(entry, std::filesystem::perms::owner_all, failed);
  if (!failed) std::filesystem::permissions(directory, std::filesystem::perms{0711}, failed);
  return failed ? fail(errc::refused,
                       "cannot set the permissions of " + directory + ": " + failed.message())
                : ok();
}

status complete_copy(rehearsal& drill, instances::layout how) {
  const auto& c = drill.copy;
  const auto stored =
      instances::store_container_identity(directory_of(c), {c.cluster, c.uuid, c.generation, how});
  const auto attached = stored ? attach_volumes(drill) : stored;
  return attached ? allow_traversal_to_volumes(drill) : attached;
}

result<instances::layout> layout_in_sandbox(const instances::container& copy) {
  if (copy.is_machine()) return instances::layout::copy;
  int exit_code = 0;
  const auto probed =
      box::run(box::probe_overlay{directory_of(copy)}, std::chrono::seconds(30), -1, &exit_code);
  if (!probed && exit_code != box::no_overlays) return probed.error();
  return probed ? instances::layout::overlay : instances::layout::copy;
}

/// Links this member's unpacked image into the sandbox. The copy only reads the image.
status link_base_image(const rehearsal& drill) {
  auto real = drill.real;
  real.part = instances::container_part{};  // the store unpacks nothing for an existing VM
  if (const auto unpacked = drill.ctx.drivers().store->provide_unpacked_image(real, real.id);
      !unpacked)
    return fail(errc::refused, "the base image is missing: " + unpacked.error().detail);
  const auto link = instances::unpacked_directory(drill.copy.data_dir, drill.copy.pool, real.image);
  if (::symlink(instances::unpacked_directory(real.data_dir, real.pool, real.image).c_str(),
                link.c_str()) == 0)
    return ok();
  return fail(errc::refused, "cannot create " + link + ": " + std::strerror(errno));
}

result<storage::tree_list> fetch_owners_list(const rehearsal& drill, const std::string& mark) {
  if (mark.empty()) return fail(errc::changed, "a sync is in progress");
  const auto owner =
      drill.ctx.server().local_view()->row<member>({}, {drill.row.owner.value}).value_or(member{});
  const auto list = drill.ctx.peers().call(
      rpc::internal_caller("drill"), owner,
      calls::fetch_replica_list{rpc::ref_of(drill.row), drill.ctx.server().self(), mark});
  const auto path = volumes_in(drill) + "/list";
  const auto written = list ? storage::write_passing_file(path, list->data) : list.error();
  return written ? storage::load_list(path) : written.error();
}

status check_copied_files(rehearsal& drill, const instances::sync_manifest& sync,
                          const result<storage::tree_list>& list) {
  if (!sync.mark.empty() && !list)
    drill.report.remarks.push_back("the files were not compared with the owner's: " +
                                   list.error().detail);
  auto parts = instances::mirror_parts(sync);
  std::erase_if(parts, [](const auto& part) { return part.is_snapshot; });
  for (std::size_t n = 0; n < parts.size(); ++n) {
    const object_id id{n == 0 ? 0 : sync.volumes[n - 1].id};
    const auto* expected =
        list && list->trees.contains(parts[n].name) ? &list->trees.at(parts[n].name) : nullptr;
    const auto same = storage::check_tree(copy_of_volume(drill, id) + "/files", expected,
                                          list ? list->seed : 0, drill.keep_going);
    if (same) continue;
    if (same.error().code != errc::corrupt) return fail(errc::busy, same.error().detail);
    return fail(errc::corrupt,
                damaged_replica_text + same.error().detail + (n == 0 ? "" : " (in a volume)") +
                    ". muster repairs the replica with a full sync: check this member's disk");
  }
  return ok();
}

/// Returns the space that a copy of the replica takes. A clone of a subvolume takes none.
result<std::uint64_t> bytes_to_copy(const std::string& store) {
  const auto sync = instances::load_sync_manifest(store, instances::manifest_name);
  if (!sync) return fail(errc::corrupt, damaged_replica_text + sync.error().detail);
  std::uint64_t bytes = 0;
  for (const auto& part : instances::mirror_parts(*sync))
    if (!sync->mark.empty() && !part.is_snapshot)
      bytes += storage::allocated_bytes(store + "/" + part.name);
  return bytes;
}

}  // namespace

status copy_from_replica(rehearsal& drill) {
  const auto store = instances::replica_store(drill.real.data_dir, drill.real.pool, drill.real.id);
  const auto bytes = bytes_to_copy(store);
  MUSTER_TRY(bytes ? check_disk_space(drill, *bytes) : bytes.error());
  auto list = fetch_owners_list(drill, instances::mirror_mark(store));
  drill.report.behind_ms = replicas::describe_replica(drill.ctx, drill.real.id).age_ms;
  const auto to = volumes_in(drill);
  if (const auto copied = box::run_into(box::copy_replica{store, to}, copy_idle_timeout,
                                        [&](std::string_view) { return drill.keep_going(); });
      !copied)
    return fail(copied.error().code, "the replica cannot be copied: " + copied.error().detail);
  const auto sync = instances::load_sync_manifest(to, instances::manifest_name);
  MUSTER_TRY(sync);
  if (const auto mark = instances::mirror_mark(to); !list || list->mark != mark)
    list = fetch_owners_list(drill, mark);
  if (list && list->mark != instances::mirror_mark(to))
    list = fail(errc::changed, "a sync has replaced the owner's list");
  MUSTER_TRY(check_copied_files(drill, *sync, list));
  const auto root = copy_of_volume(drill, {});
  std::error_code failed;
  storage::rename_tree(storage::is_counted(root) ? root : root + "/files",
                       directory_of(drill.copy) + "/" + drill.copy.tree, failed);
  if (failed) return fail(errc::refused, "cannot move " + root + ": " + failed.message());
  if (sync->layout != "overlay") return complete_copy(drill, instances::layout::copy);
  const auto linked = link_base_image(drill);
  return linked ? complete_copy(drill, instances::layout::overlay) : linked;
}

status copy_from_image(rehearsal& drill) {
  drill.report.remarks.emplace_back("recreated from its image");
  drill.copy.tree.clear();
  const auto how = layout_in_sandbox(drill.copy);
  MUSTER_TRY(how);
  MUSTER_TRY(replicas::ensure_local_image(drill.ctx, drill.row));
  MUSTER_TRY(link_base_image(drill));
  MUSTER_TRY(complete_copy(drill, *how));
  if (*how == instances::layout::overlay) return check_disk_space(drill, 0);
  const auto image =
      instances::unpacked_directory(drill.real.data_dir, drill.real.pool, drill.real.image);
  MUSTER_TRY(check_disk_space(drill, storage::allocated_bytes(image)));
  return box::run_into(box::create_root{drill.copy}, copy_idle_timeout);
}

status copy_from_vault(rehearsal& drill, const vault& from) {
  const workflows::repository repo(drill.real.data_dir, from, drill.keep_going);
  const auto backups = workflows::backups_in(drill.ctx, repo, from);
  MUSTER_TRY(backups);
  const auto newest = std::ranges::find_if(*backups, [&](const auto& b) {
    return b.of == drill.row.uuid && b.cluster == drill.real.cluster;
  });
  if (newest == backups->end())
    return fail(errc::not_found,
                "the vault " + in_quotes(from.name) + " has no backup of the instance");
  const auto saved = workflows::read_saved_record(repo, newest->id);
  MUSTER_TRY(saved);
  drill.report.behind_ms = wall_ms() - std::min(wall_ms(), newest->time_ms);
  drill.report.remarks.push_back("backup " + newest->id.substr(0, 8) + " of the vault " +
                                 in_quotes(from.name));
  drill.copy.image = instances::no_image;  // a backup contains the files of the image
  box::restic into{.target = drill.copy, .new_root = volumes_in(drill) + "/own"};
  std::vector<std::string> restored{"/rootfs"};
  if (drill.copy.is_machine()) into.disks.push_back(into.new_root + "/rootfs/root.img");
  auto bytes = saved->root_bytes;
  for (const auto& attached : volumes_of(*drill.ctx.server().local_view(), drill.row))
    for (const auto& v : saved->volumes) {
      const bool is_same = v.origin.empty()
                               ? v.pool == attached.pool && v.row.name == attached.row.name
                               : v.origin == volume_origin(attached.row) ||
                                     v.origin == value_in(attached.row.config, restored_from_key);
      if (!is_same) continue;
      std::error_code reported_by_restic;
      std::filesystem::create_directories(
          into.destinations[v.folder()] = copy_of_volume(drill, attached.row.head.id) + "/files",
          reported_by_restic);
      restored.push_back("/" + v.folder());
      bytes += v.bytes;
      if (!v.row.content.empty()) into.disks.push_back(into.destinations[v.folder()] + "/disk");
    }
  const auto how = layout_in_sandbox(drill.copy);
  MUSTER_TRY(how ? check_disk_space(drill, bytes) : how.error());
  MUSTER_TRY(repo.restore(newest->id, into, restored));
  MUSTER_TRY(instances::take_ready(drill.copy, into.new_root));
  return complete_copy(drill, *how);
}

}  // namespace muster::drills
