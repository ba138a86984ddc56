#include "actors/instances/ready_state.hpp"

#include "actors/instances/snapshots/keeping.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "storage/instances/vm_files.hpp"

namespace muster::instances {

namespace {

std::string ready_file(const std::string& data_dir, object_id id) {
  return container_directory(data_dir, id) + "/ready";
}

status clear_ready(const instances_settings& with, instance row) {
  row.config.erase(ready_key);
  const auto written = with.write(replace_object{row, row.head.modified}, {}, "ready");
  return written ? ok() : status(written.error());
}

}  // namespace

status record_ready_process(const std::string& data_dir, object_id id, pid_t init) {
  return storage::write_passing_file(ready_file(data_dir, id), std::to_string(init));
}

status clear_ready_for_start(const instances_settings& with, const row_key& key) {
  const auto me = with.acting();
  const auto row = me ? me->view->row<instance>(key.project, key.id) : std::nullopt;
  if (!row || !has_reported_ready(*row) ||
      vms::has_incoming(container_directory(with.data_dir, key.id)))
    return ok();
  // If the write fails, for example without a quorum, `clear_ready_after_reboot` repeats it.
  return clear_ready(with, *row) ? ok() : record_ready_process(with.data_dir, key.id, 0);
}

status clear_ready_after_reboot(const instances_settings& with, const instance& row, pid_t init) {
  if (!has_reported_ready(row)) return ok();
  const auto reporter = storage::read_file(ready_file(with.data_dir, row.head.id));
  return !reporter || *reporter == std::to_string(init) ? ok() : clear_ready(with, row);
}

}  // namespace muster::instances
