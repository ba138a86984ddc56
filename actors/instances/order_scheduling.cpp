#include "actors/instances/order_scheduling.hpp"

#include "schemas/move_state.hpp"

#include <algorithm>

namespace muster::instances {

bool is_waiting_for_stop(const order& first) {
  return orders::is_one_of<orders::stop, orders::restart>(first.what) && !stop_mode_of(first).force;
}

namespace {

bool is_read_only_order(const order_ptr& o) {
  return orders::is_one_of<orders::publish, orders::back_up, orders::send, orders::delete_files,
                           orders::maintain, orders::run_frozen>(o->what);
}

}  // namespace

order_schedule schedule_of(const order& what, const std::deque<order_ptr>& ahead) {
  const auto how = stop_mode_of(what);
  if (!how.force || what.is_own) return order_schedule::waits;
  if (is_waiting_for_stop(*ahead.front())) return order_schedule::ends_first;
  return std::holds_alternative<orders::stop>(what.what) && !how.keeps_record &&
                 std::all_of(ahead.begin(), ahead.end(), is_read_only_order)
             ? order_schedule::beside
             : order_schedule::waits;
}

status force_stop_during_reads(const instances_settings& with, const order& what) {
  const auto me = with.acting();
  const auto row =
      me ? me->view->row<instance>(what.key.project, what.key.id) : std::optional<instance>{};
  if (!row || row->owner != me->self) return fail(errc::not_found, "Instance not found");
  const bool is_running = with.drivers.processes->pid_of(what.key.id) != 0;
  // An instance whose monitor was killed counts as stopped, although its init may still exist.
  if (!is_running) MUSTER_TRY(with.drivers.processes->kill_and_wait(what.key.id));
  const bool starts_after_move = move_state_of(*row).is_marked();
  auto unmarked = *row;
  apply_move_event(unmarked, move_event::cancelled);
  if (!is_running && row->wanted == power::stopped &&
      !(starts_after_move && row->resume != power::stopped))
    return fail(errc::bad_request, "The instance is already stopped");
  const auto say = [&](command_body body) -> status {
    auto said = with.write(std::move(body), what.who, what.trace);
    return said ? ok() : status(said.error());
  };
  if (starts_after_move) MUSTER_TRY(say(replace_object{unmarked, row->head.modified}));
  MUSTER_TRY(say(want_instance{what.key, power::stopped, {}}));
  const bool is_shown_running =
      row->status == instance_status::running || row->status == instance_status::frozen;
  if (!is_running && !is_shown_running) return ok();
  MUSTER_TRY(with.drivers.processes->kill_and_wait(what.key.id));
  return say(report_instance{what.key, row->generation, instance_status::stopped, "stopped"});
}

}  // namespace muster::instances
