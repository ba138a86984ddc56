#include "actors/instances/recovery/record_files.hpp"

#include "actors/instances/recovery/lost.hpp"
#include "schemas/attached_volumes.hpp"
#include "storage/data_layout.hpp"

namespace muster::instances {

void write_record_of(const acting_member& me, const instance& row, const std::string& data_dir) {
  const auto directory = container_directory(data_dir, row.head.id);
  const auto who = load_container_identity(directory);
  log_index written;
  if (row.owner == me.self && who && who->instance == row.uuid)
    note_record(*me.view, row, directory, written);
}

void write_record_after(const instances_settings& with, const order& what) {
  if (!orders::is_one_of<orders::create, orders::start, orders::apply_devices, orders::snapshot,
                         orders::restore, orders::back_up, orders::delete_files, orders::remake>(
          what.what))
    return;
  const auto me = with.acting();
  const auto row = me ? me->view->row<instance>(what.key.project, what.key.id) : std::nullopt;
  if (!me || !row) return;
  write_record_of(*me, *row, with.data_dir);
  if (row->owner != me->self || !orders::is_one_of<orders::snapshot>(what.what)) return;
  // A dependent volume has got a snapshot too.
  for (const auto& [device, v] : dependent_volumes_of(*me->view, *row)) {
    log_index written;
    note_record(*me->view, v.row, paths::volume(with.data_dir, v.pool, v.row.uuid), written);
  }
}

}  // namespace muster::instances
