#include "actors/instances/shared_orders.hpp"

#include "actors/instances/failed_instances.hpp"
#include "actors/instances/shared/root_disks.hpp"
#include "actors/instances/snapshots/upkeep.hpp"
#include "actors/pools/volumes/shared_volumes.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/expanded.hpp"
#include "schemas/projects.hpp"

namespace muster::instances {

namespace {

/// An order that needs a missing disk fails by itself; a rebuild or a deletion must still work.
status unless_missing(const status& attached) {
  return attached || attached.error().code == errc::not_found ? ok() : attached;
}

}  // namespace

status attach_current(const instances_settings& with, object_id id, bool with_snapshots) {
  const auto me = with.acting();
  if (!me) return fail(errc::unavailable, "this server is not currently an active cluster member");
  for (const auto& row : me->view->referring<instance>(by_id(table::instance, id)))
    if (row.owner == me->self)
      return attach_shared_disks(*with.drivers.store, *me->view, with.data_dir, row,
                                 with_snapshots);
  return ok();
}

status attach_before(const instances_settings& with, const acting_member& me, const order& what,
                     const instance& row) {
  using namespace orders;
  if (is_one_of<stop, freeze, unfreeze, clean_up, leave, orders::remove>(what.what)) return ok();
  if (const auto* made = std::get_if<create>(&what.what))
    return made->source ? unless_missing(attach_current(with, made->source->head.id, true)) : ok();
  if (const auto* remade = std::get_if<orders::remake>(&what.what);
      remade && remade->wish->how == remake_request::files::from_instance)
    MUSTER_TRY(unless_missing(attach_current(with, remade->wish->from.head.id, true)));
  if (const auto* deleted = std::get_if<delete_files>(&what.what)) {
    const auto* gone = std::get_if<instance_snapshot>(&deleted->what);
    return gone ? unless_missing(
                      attach_shared_tree(*me.view, with.data_dir, row, snapshot_tree(*gone)))
                : ok();
  }
  if (is_one_of<start, restart>(what.what)) return ok();  // see `attach_for_start`
  if (is_one_of<apply_devices>(what.what)) return attach_for_start(with, me, row);
  return row.status == instance_status::creating
             ? ok()
             : unless_missing(attach_current(with, row.head.id, true));
}

status attach_for_start(const instances_settings& with, const acting_member& me,
                        const instance& row) {
  if (with.drivers.processes->pid_of(row.head.id) == 0)
    MUSTER_TRY(reset_failed_volumes(with, *me.view, row));
  auto done = attach_shared_disks(*with.drivers.store, *me.view, with.data_dir, row, false);
  const auto home = home_of(*me.view, row.head.project, "storage.volumes");
  const auto devices = expand(*me.view, row).devices;
  for (const auto& [name, device] : devices)
    if (const auto source = value_in(device, "source"); done && !source.empty())
      if (const auto v =
              state::find_volume(*me.view, home, value_in(device, "pool"), me.self, source))
        done = volumes::attach_shared(*me.view, with.data_dir, *v, false);
  return done;
}

status attach_after(const instances_settings& with, const order& what) {
  if (!orders::is_one_of<orders::remake>(what.what)) return ok();
  return unless_missing(attach_current(with, what.key.id, true));
}

}  // namespace muster::instances
