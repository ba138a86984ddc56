#include "actors/instances/setting_warnings.hpp"

#include "actors/host/limits/enforcement.hpp"
#include "actors/host/limits/syscall_names.hpp"
#include "actors/instances/start_failures.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/config_key.hpp"
#include "schemas/expanded.hpp"
#include "schemas/problems/warning_types.hpp"

namespace muster::instances {

namespace {

/// Makes this member's warning about an instance agree with `outcome`, including its message.
bool update_instance_warning(const instances_settings& with, const acting_member& me,
                             const char* type, const instance& row, const status& outcome,
                             bool needs_operator = false) {
  constexpr std::size_t compared_bytes = 200;  // the state machine shortens long messages
  std::string open;
  for (const auto& w : me.view->referring<warning>(by_subject(key_of(row))))
    if (w.type == type && w.location == me.self && w.status != warning_status::resolved)
      open = w.message.substr(0, compared_bytes);
  if (open == (outcome ? "" : outcome.error().detail.substr(0, compared_bytes))) return true;
  command_body change = settle_warning{type, me.self, key_of(row)};
  if (!outcome)
    change = raise_warning{
        type, me.self, key_of(row), outcome.error().detail, severity::moderate, needs_operator};
  return with.write(std::move(change), {}, "reconcile").ok();
}

status check_settings_have_effect(const state_view& s, const instance& row) {
  const auto all = expand(s, row);
  std::string text;
  const auto add = [&](const std::string& cause) { text += (text.empty() ? "" : "; ") + cause; };
  if (const auto names = is_machine(row) ? ok() : check_denied_syscalls({}, all.config); !names)
    add(names.error().detail);
  bool has_hwaddr = false;
  for (const auto& [key, value] : all.config) {
    if (key.starts_with("migration.incremental.memory") && !value.empty() &&
        units::flag(value) != false)
      add(key + " is not implemented");
    has_hwaddr = has_hwaddr || (key.starts_with("volatile.") && key.ends_with(".hwaddr"));
  }
  if (has_hwaddr)
    for (const auto& nic : nics_of(s, all.devices, row.uuid, row.owner, row.head.project)) {
      const auto key = "volatile." + nic.device + ".hwaddr";
      if (const auto wanted = text_rules::lower(value_in(row.config, key));
          !wanted.empty() && wanted != text_rules::lower(nic.hwaddr))
        add(key + " does not change the MAC address: set the hwaddr key of the NIC instead");
    }
  return text.empty() ? ok() : fail(errc::refused, text);
}

/// Returns whether a warning of this member is about work that the member no longer does.
bool is_outdated_warning(const acting_member& me, const warning& w) {
  const bool ends_with_stop = values::is_one_of(
      w.type, {warning_type::limit_not_enforced, warning_type::soft_limit_not_enforced,
               warning_type::devices_not_applied, warning_type::vm_failed,
               warning_type::vm_waits_for_space});
  if (!ends_with_stop &&
      !values::is_one_of(w.type,
                         {warning_type::setting_without_effect, warning_type::snapshot_failed,
                          warning_type::snapshot_unnamed, warning_type::volume_snapshot_deferred,
                          warning_type::vm_changes_not_applied, warning_type::vm_copy_not_frozen,
                          warning_type::vm_cpu_outdated, warning_type::application_exits,
                          warning_type::application_unhealthy, warning_type::root_disk_over_size,
                          warning_type::volume_failed}))
    return false;
  const auto row = me.view->get(w.about);
  if (const auto* v = row ? std::get_if<volume>(&*row) : nullptr) return v->owner != me.self;
  const auto* i = row ? std::get_if<instance>(&*row) : nullptr;
  if (i == nullptr || i->owner != me.self) return i != nullptr;
  return ends_with_stop && i->status == instance_status::stopped &&
         (i->wanted == power::stopped || w.type == warning_type::devices_not_applied);
}

}  // namespace

bool report_limits(const instances_settings& with, const instance& row, const container& c,
                   const status& applied, pid_t init) {
  const auto enforced = check_limits_enforced(c, applied);
  // The cgroups of an instance that has ended or rebooted meanwhile say nothing about its limits.
  if (init == 0 || with.drivers.processes->pid_of(row.head.id) != init) return true;
  const auto me = with.acting();
  return me && update_instance_warning(with, *me, warning_type::limit_not_enforced, row, enforced,
                                       !enforced && lacks_basic_controller(c));
}

bool report_devices(const instances_settings& with, const instance& row, const container& c,
                    const status& applied) {
  if (is_machine(row)) return true;  // `update_vm_warnings` covers all settings of a VM
  const auto me = with.acting();
  return me && update_instance_warning(with, *me, warning_type::devices_not_applied, row, applied,
                                       !applied && is_fault_of_host(c, applied.error()));
}

void maintain_setting_warnings(const instances_settings& with, const acting_member& me) {
  for (const auto& w : me.view->all<warning>())
    if (w.location == me.self && w.status != warning_status::resolved && is_outdated_warning(me, w))
      note(with, me, w.type.c_str(), w.about, ok());
  for (const auto& row : me.view->referring<instance>(by_id(table::member, me.self)))
    if (row.owner == me.self &&
        !update_instance_warning(with, me, warning_type::setting_without_effect, row,
                                 check_settings_have_effect(*me.view, row)))
      return;  // the next pass finds the same difference
}

}  // namespace muster::instances
