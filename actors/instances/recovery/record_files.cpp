#include "actors/instances/recovery/record_files.hpp"

#include "actors/instances/recovery/lost.hpp"
#include "actors/pools/volumes/volume_files.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/shared_pools.hpp"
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
  if (const auto row = me ? me->view->row<instance>(what.key.project, what.key.id) : std::nullopt)
    write_record_of(*me, *row, with.data_dir);
}

/// Instances with queued operations are skipped. The periodic maintenance later writes their
/// `record` files, the local copies of their cluster records.
void write_changed_records(instances_state& state, const acting_member& me,
                           const std::map<object_id, instance>& rows) {
  const auto since = std::exchange(state.records_written_at, me.view->applied());
  if (!since || since == me.view->applied()) return;
  const auto& data_dir = state.with->data_dir;
  for (const auto& [id, row] : rows)
    if (row.head.modified > since && !state.queues.contains(id)) write_record_of(me, row, data_dir);
  for (const auto& v : me.view->referring<volume>(by_id(table::member, me.self))) {
    if (v.head.modified <= since) continue;
    const volumes::place files{data_dir, state::pool_name(*me.view, v), v.uuid};
    if (is_shared_pool(*me.view, files.pool)) continue;  // see `maintain_shared_pools`
    note_record(*me.view, v, files.directory(), state.volumes.noted[v.head.id]);
  }
}

}  // namespace muster::instances
