#include "actors/instances/transfer/remaking.hpp"

#include "actors/instances/drivers/settling.hpp"
#include "actors/instances/shared/root_disks.hpp"
#include "actors/instances/snapshots/upkeep.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/projects.hpp"
#include "storage/data_layout.hpp"
#include "storage/driver_volumes/anchors.hpp"
#include "storage/identity.hpp"
#include "storage/instances/file_server_locks.hpp"
#include "storage/instances/trash.hpp"

#include <filesystem>

namespace muster::instances {

namespace {

using files_from = remake_request::files;

/// Folders of the source, copied beside its own.
status copy_trees(const subject& of, const remake_request& wish, const state_view& s) {
  const auto from_now = source_now(of, wish.from, true);
  if (!from_now) return from_now.error();
  const auto source = container_of(s, *from_now, of.with.data_dir);
  const auto here = container_directory(of.with.data_dir, of.row.head.id);
  const auto own = load_container_identity(here);
  const auto other = load_container_identity(container_directory(of.with.data_dir, source.id));
  if (!own) return own.error();
  if (!other) return other.error();
  if (own->how != other->how) return different_layouts();
  for (const auto& [from, to] : wish.trees)
    if (auto copied = of.with.drivers.store->copy_files(source, to, from, here); !copied)
      return copied;
  return ok();
}

/// Moves the files that `instance_store::receive_replacement` has stored into place.
status install_received_files(const subject& of, const remake_request& request,
                              const container& next) {
  const auto here = container_directory(of.with.data_dir, of.row.head.id);
  // Unpack the image now: its file may be removed later, but an unpacked image in use is kept.
  if (const auto who = load_container_identity(here); who && who->how == layout::overlay)
    if (auto unpacked = of.with.drivers.store->provide_unpacked_image(next, next.id); !unpacked)
      return unpacked;
  const auto came = here + "/" + arrived_name;
  std::error_code failed;
  std::filesystem::create_directory(here + "/snapshots", failed);
  for (const auto& [from, to] : request.trees)
    if (storage::rename_tree(came + "/" + from, here + "/" + to) != 0)
      return fail(errc::changed,
                  "the source instance was changed, or another refresh has started, during this "
                  "refresh: try again");
  storage::remove_tree(came, failed);
  if (auto synced = storage::sync_directory(here + "/snapshots"); !synced) return synced;
  return storage::sync_directory(here);
}

status prepare(const subject& of, const remake_request& wish, const container& next,
               const state_view& s) {
  if (wish.how == files_from::of_image) {
    if (next.image != no_image)
      if (auto fetched = of.with.fetch_image(home_of(s, of.row.head.project, "images"), next.image);
          !fetched)
        return fetched;
    auto before = container_of(s, of.row, next.data_dir);
    if (wish.discards_image_volumes) before.config.clear();
    return of.with.drivers.store->create_fresh_root(next, before);
  }
  if (wish.how == files_from::from_instance) {
    if (auto there = of.with.drivers.store->provide_unpacked_image(next, wish.from.head.id); !there)
      return there;
    return copy_trees(of, wish, s);
  }
  if (wish.how == files_from::received) return install_received_files(of, wish, next);
  if (wish.how == files_from::staged) {
    const auto begun = of.with.drivers.store->create(next);
    return begun ? take_ready(next, wish.theirs->ready) : begun;
  }
  if (wish.how == files_from::of_another_server) {
    if (auto there = of.with.drivers.store->provide_unpacked_image(next, next.id); !there)
      return there;
    return of.with.drivers.store->receive(next, *wish.theirs);
  }
  std::vector<std::string> snapshots;
  for (const auto& one : s.all<instance_snapshot>(project_id{of.row.head.id.value}))
    snapshots.push_back(snapshot_tree(one));
  return of.with.drivers.store->copy_to_pool(of.box, next, snapshots);
}

/// Where the record does not say so, they are nobody's.
void give_up(const subject& of, const remake_request& wish, const container& next) {
  std::vector<std::string> made;
  if (wish.how == files_from::of_image) made.push_back(next.tree);
  for (const auto& [from, to] : wish.trees) made.push_back(to);
  (void)of.with.drivers.store->drop(of.box, made).ok();  // else `tend` does, and what was gathered
}

/// Checks that the pool which had this name in the state `before` still exists. A new pool of the
/// same name does not contain the copied files.
status check_same_pool(const instances_settings& with, const state_view& before,
                       const std::string& pool) {
  if (auto fresh = with.readable(); !fresh) return fresh;
  const auto me = with.acting();
  if (!me) return fail(errc::unavailable, "this server is not currently an active cluster member");
  const auto id = before.find(table::storage_pool, {}, pool);
  if (id && me->view->row<storage_pool>({}, *id)) return ok();
  return fail(errc::conflict, "Cannot move the instance: storage pool \"" + pool +
                                  "\" was deleted during the copy. Choose another pool");
}

}  // namespace

status remake(const subject& of, const remake_request& wish) {
  const auto& drivers = of.with.drivers;
  if (of.row.status == instance_status::creating)
    return fail(errc::busy, "The instance is being created");
  if (of.row.wanted != power::stopped || drivers.processes->pid_of(of.row.head.id) != 0)
    return fail(errc::bad_request, "Instance must be stopped");
  const auto me = of.with.acting();
  if (!me) return fail(errc::unavailable, "this server is not currently an active cluster member");
  const auto unwritten = drivers.nbd_writers->exclude({of.row.head.id});
  if (!unwritten) return unwritten.error();
  const auto shut =
      drivers.store->block_file_access(of.row.head.id);  // what came later would be lost
  if (auto ended = end_file_servers(container_directory(of.with.data_dir, of.row.head.id)); !ended)
    return ended;  // so would the writes of sessions that are open
  auto next = container_of(*me->view, std::get<instance>(wish.what.value), of.with.data_dir);
  std::error_code none;  // one whose files are lost comes to lie where its record says
  if (wish.how != files_from::in_another_pool &&
      std::filesystem::exists(
          std::filesystem::symlink_status(container_directory(of.with.data_dir, next.id), none)))
    next.pool = pool_of(of.with.data_dir, next.id);
  auto ready = prepare(of, wish, next, *me->view);
  const auto prepared = pool_directory(next.data_dir, next.pool, next.id) +
                        (wish.how == files_from::in_another_pool ? ".coming" : "");
  if (ready) ready = attach_new_trees(*me->view, next, prepared, trees_in(prepared));
  if (wish.how == files_from::in_another_pool) {
    // The deletion of the pool removes the directory of the copy, and so explains a failed copy.
    const auto same = check_same_pool(of.with, *me->view, next.pool);
    if (!same && (ready || same.error().code == errc::conflict)) ready = same;
  }
  if (!ready) {
    give_up(of, wish, next);
    return ready;
  }
  fault_point("remake.before_record");
  const auto done = of.with.write(wish.what, of.what.who, of.what.trace);
  fault_point("remake.after_record");
  if (!done) {
    if (done.error().code != errc::unknown_outcome) give_up(of, wish, next);
    return done.error();
  }
  const bool was_lost = of.row.status == instance_status::error;
  if (wish.how != files_from::in_another_pool && !was_lost)
    return ok();  // `tend` removes what it was
  if (auto settled = drivers.store->create(next); !settled) return settled;
  const auto told =
      of.with.write(report_instance{wish.what.key, next.generation, instance_status::stopped, ""},
                    of.what.who, of.what.trace);
  return told ? ok() : status(told.error());
}

}  // namespace muster::instances
