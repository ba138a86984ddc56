#include "actors/instances/corrections.hpp"

#include "actors/host/limits/disk_size.hpp"
#include "actors/host/limits/enforcement.hpp"
#include "actors/host/limits/oom_kills.hpp"
#include "actors/instances/applications/program_exit.hpp"
#include "actors/instances/boot_intent.hpp"
#include "actors/instances/current_devices.hpp"
#include "actors/instances/drivers/settling.hpp"
#include "actors/instances/failed_instances.hpp"
#include "actors/instances/holding.hpp"
#include "actors/instances/ready_state.hpp"
#include "actors/instances/recovery/lost.hpp"
#include "actors/instances/setting_warnings.hpp"
#include "actors/instances/worker.hpp"
#include "actors/reconcile/job_failures.hpp"
#include "actors/state/instance_references.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/replica_policy.hpp"
#include "storage/instances/exit_causes.hpp"
#include "storage/instances/vm_faults.hpp"
#include "storage/instances/vm_files.hpp"
#include "storage/owners/provenance.hpp"

#include <fstream>
#include <unistd.h>

namespace muster::instances {

namespace {

constexpr const char* restart_task = "keep the instance running";

/// Returns whether an instance that has exited is restarted. After too many restarts, an instance
/// that `must_run` goes on with growing pauses, and any other instance stays stopped.
bool plan_restart(memory& known, std::uint64_t now_ms, bool must_run) {
  const bool is_pausing = must_run && known.rests_until_ms != 0 && !is_steady(known, now_ms);
  if (!is_pausing && may_restart(known, now_ms)) return true;
  if (must_run) note_pause(known, now_ms);
  return must_run;
}

class corrector {
public:
  corrector(const instances_settings& with, const correction& what)
      : with_(with), what_(what), result_{what.id} {}

  correction_result run() && {
    for (const auto one : what_.steps) run_step(one);
    if (what_.resumes) resume_interrupted(with_, *what_.row);
    if (!what_.gathering_pool.empty()) drop_left_gathering(with_, what_.gathering_pool, what_.id);
    return std::move(result_);
  }

private:
  void run_step(step one) {
    if (one == step::limit) apply_limits(*what_.row);
    if (one == step::abandon) stop_foreign(*what_.row);
    if (one == step::remove) remove_orphan();
    if (one == step::report_running) report(instance_status::running, "");
    if (one == step::report_frozen) report(instance_status::frozen, "");
    if (one == step::report_stopped) report(instance_status::stopped, "");
    if (one == step::report_ended) handle_exit(*what_.row);
  }

  void order(orders::any next) { result_.orders.push_back({key_of(*what_.row), std::move(next)}); }

  void report(instance_status seen, const char* action) const {
    const auto& row = *what_.row;
    ignore_error(
        with_.write(report_instance{key_of(row), row.generation, seen, action}, {}, "reconcile"),
        "the next reconciliation reports the status again");
  }

  /// Stops an instance that runs here although another member owns it. Its files stay, because the
  /// owner decides about them.
  void stop_foreign(const instance& row) const {
    container c;
    c.data_dir = with_.data_dir;
    c.id = row.head.id;
    with_.log("instance " + row.name +
              " now belongs to another member: stopping it on this member");
    if (auto stopped = with_.drivers.runtime_of(c).stop(c, true, 0); !stopped)
      with_.log(stopped.error().detail);
  }

  /// Returns whether a crash has another cause than a failed init, a panic of the guest or the
  /// instance's own memory limit.
  [[nodiscard]] bool is_killed_by_host(const instance& row, const string_map& config) const {
    const auto directory = container_directory(with_.data_dir, row.head.id);
    if (vms::find_fault(directory + vms::run_name) == vms::vm_fault::panicked) return false;
    return has_crashed(directory) ||
           (!init_error_code(directory) &&
            !has_exceeded_memory_limit(with_.data_dir, row.head.id, what_.known.init)
                 .value_or(config.contains("limits.memory")));
  }

  /// Counts a crash that a restart follows, because that start resolves the crash's own warning.
  void record_restarted_crash(const state_view& s, const instance& row,
                              const std::string& cause) const {
    const auto in = s.row<project>({}, {row.head.project.value});
    if ((in && !state::is_restricted(*in)) || is_killed_by_host(row, expand(s, row).config))
      reconcile::record_job({restart_task, key_of(row)}, fail(errc::refused, cause),
                            std::chrono::minutes(3));
  }

  /// Restarts an instance that has exited by itself, or records it as stopped. An ephemeral
  /// instance is deleted.
  void handle_exit(const instance& row) {
    if (::access(pending_restart_file(with_.data_dir, row.head.id).c_str(), F_OK) == 0)
      return order(orders::start{});
    const auto me = with_.acting();
    const auto config = me ? expand(*me->view, row).config : string_map{};
    auto& known = result_.after_exit.emplace(what_.known);
    const bool is_protected = me && !replica_policy_of(*me->view, row).healing.empty();
    const auto cause = crash_cause(container_directory(with_.data_dir, row.head.id), row);
    const bool crashed = !cause.empty();
    if (crashed) with_.log("instance " + row.name + " has crashed: " + cause);
    const bool restarts = crashed ? me && restarts_after_crash(*me->view, row)
                                  : units::is_true(value_in(config, "boot.autorestart"));
    if (me && is_application(row.config)
            ? schedule_restart(with_, *me, row, known, what_.now_ms)
            : restarts && plan_restart(known, what_.now_ms, crashed && is_protected)) {
      if (me && crashed) record_restarted_crash(*me->view, row, cause);
      if (known.rests_until_ms <= what_.now_ms) order(orders::start{});
      return;
    }
    if (awaits_output_reader(row)) return;
    reconcile::record_job({restart_task, key_of(row)}, ok());
    if (me && crashed)
      note(with_, *me, warning_type::instance_crashed, key_of(row),
           fail(errc::unavailable, cause + ": run incus start"), is_killed_by_host(row, config));
    if (!with_.write(want_instance{key_of(row), power::stopped, {}}, {}, "reconcile")) return;
    if (!row.ephemeral) return report(instance_status::stopped, "shutdown");
    note_last_record(with_, row);
    if (with_.write(erase_object{key_of(row), {}}, {}, "reconcile")) order(orders::remove{row});
  }

  /// Orders the removal of files whose record has been missing for a minute, if a quorum confirms
  /// that the record is missing.
  void remove_orphan() {
    const auto id = what_.id;
    const auto directory = container_directory(with_.data_dir, id);
    const auto who = load_container_identity(directory);
    if (who && !storage::is_created_here(with_.data_dir, directory, who->birth)) return;
    const auto me = with_.readable() ? with_.acting() : std::nullopt;
    if (!me || me->view->is_referred<instance>(by_id(table::instance, id))) return;
    with_.log(container_name(id) + " has no database record: moving its files to the trash");
    orders::remove all;
    all.last.head.id = id;
    result_.orders.push_back({{table::instance, {}, id}, std::move(all)});
  }

  void apply_limits(const instance& row) {
    const auto me = with_.acting();
    const auto init = with_.drivers.processes->pid_of(row.head.id);
    result_.repeats_limits = !me || !clear_ready_after_reboot(with_, row, init);
    if (!me) return;
    const auto pending = pending_restart_file(with_.data_dir, row.head.id);
    // A reboot inside the container completes the restart.
    if (pid_t former = 0; init != 0 && std::ifstream(pending) >> former && former != init)
      ::unlink(pending.c_str());
    const auto held = hold_to_limits(with_.drivers, state_of(with_), with_.data_dir, key_of(row));
    if (!held) with_.log("instance " + row.name + ": " + held.error().detail);
    const auto c = container_of(*me->view, row, with_.data_dir);
    result_.size_enforced = check_disk_size(c);
    const bool has_devices = has_current_devices(with_.drivers, *me->view, row, c);
    // The rates of NICs are applied with the devices, and that order reports the limits.
    if ((has_devices || !has_nic_rates(c)) && !report_limits(with_, row, c, held, init))
      result_.repeats_limits = true;
    if (has_devices) {
      if (!report_devices(with_, row, c, ok())) result_.repeats_limits = true;
      return;
    }
    if (what_.may_apply_devices)
      order(orders::apply_devices{});
    else
      result_.repeats_limits = true;
  }

  const instances_settings& with_;
  const correction& what_;
  correction_result result_;
};

}  // namespace

std::optional<orders::any> order_for_step(step what, const std::optional<instance>& row) {
  switch (what) {
    case step::create:
      return orders::create{};
    case step::start:
      return orders::start{};
    case step::stop:
      return orders::stop{true};
    case step::freeze:
      return orders::freeze{};
    case step::tidy:
      return orders::clean_up{};
    case step::leave:
      return orders::leave{*row};
    default:
      return std::nullopt;
  }
}

correction_result correct(const instances_settings& with, const correction& what) {
  return corrector(with, what).run();
}

}  // namespace muster::instances
