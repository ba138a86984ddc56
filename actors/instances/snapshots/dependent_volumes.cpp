#include "actors/instances/snapshots/dependent_volumes.hpp"

#include "actors/instances/vms/vm_disks.hpp"
#include "actors/pools/volumes/shared_volumes.hpp"
#include "actors/state/volume_owners.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/features.hpp"
#include "schemas/row_scopes.hpp"
#include "storage/identity.hpp"
#include "storage/instances/file_server_locks.hpp"

namespace muster::instances {

status dependent_restore::prepare(const state_view& s, const orders::restore& how) {
  auto next = of_.row;
  if (!how.is_disk_only) next.devices = how.from.was.devices;
  for (const auto& [device, v] : volumes_of_dependent_disks(s, next)) {
    const auto owner = instance_owning(s, v.row);
    const auto from = s.by_name<volume_snapshot>(within(v.row), how.from.name);
    if (!from && how.is_disk_only) continue;  // the disk was added after the snapshot
    const bool is_own = owner ? owner->head.id == of_.row.head.id
                              : from && from->description == state::description_for(how.from);
    if (!from || !is_own)
      return fail(errc::bad_request, "The volume \"" + v.row.name +
                                         "\" is not the dependent volume that the snapshot \"" +
                                         how.from.name +
                                         "\" was taken with: restore with --diskonly instead");
    if (!owner) {
      // The state machine attaches a released volume as an ordinary disk, and its files stay.
      if (supports(s, feature::volume_owners)) continue;
      return fail(errc::bad_request,
                  "Cannot restore the snapshot \"" + how.from.name + "\": the volume \"" +
                      v.row.name +
                      "\" is no longer dependent. Restore with --diskonly, or attach the volume "
                      "with dependent=true to restore it too");
    }
    const auto uuid = storage::read_file("/proc/sys/kernel/random/uuid");
    MUSTER_TRY(uuid);
    const auto& data_dir = of_.with.data_dir;
    const replacement one{v.row,
                          {data_dir, v.pool, v.row.uuid},
                          {data_dir, v.pool, uuid->substr(0, uuid->find('\n'))}};
    MUSTER_TRY(of_.with.drivers.store->check_pool(v.pool));
    MUSTER_TRY(volumes::attach_shared(s, data_dir, v.row, true));
    MUSTER_TRY(volumes::copy({data_dir, v.pool, from->uuid}, one.new_files, of_.box.cluster));
    MUSTER_TRY(volumes::attach_new(s, {one.new_files}));
    for (const auto& files : {one.new_files, one.old_files}) {
      auto held = vms::lock_volume(files.directory(), v.row.name);
      MUSTER_TRY(held);
      locks_.push_back(*std::move(held));
    }
    all_.push_back(one);
  }
  return ok();
}

status dependent_restore::commit() {
  for (auto& one : all_) {
    if (const auto me = of_.with.acting();
        me && !state::depends_on(*me->view, one.row, of_.row.head.id))
      return fail(errc::changed, "The root disk was restored, but not the volume \"" +
                                     one.row.name +
                                     "\": it was released during the restore, and keeps its data");
    one.row.uuid = one.new_files.uuid;
    const auto ended = end_file_servers(one.old_files.directory());
    const auto done = ended ? of_.with.write(replace_object{one.row, one.row.head.modified},
                                             of_.what.who, of_.what.trace)
                            : ended.error();
    if (!done)
      return fail(done.error().code, "The root disk was restored, but not the dependent volume \"" +
                                         one.row.name + "\": " + done.error().detail +
                                         ". Restore the snapshot again");
    ignore_error(volumes::throw_replaced(one.old_files),
                 "a later cleanup removes directories that have no record");
  }
  return ok();
}

}  // namespace muster::instances
