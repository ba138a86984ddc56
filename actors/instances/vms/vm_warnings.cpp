#include "actors/instances/vms/vm_warnings.hpp"

#include "actors/host/qemu/cpu_baseline.hpp"
#include "actors/host/qemu/hardware_file.hpp"
#include "actors/instances/failed_instances.hpp"
#include "actors/instances/vms/vm_disks.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/vm_files.hpp"

namespace muster::instances::vms {

namespace {

status check_cpu_model(const std::string& name, const base_hardware& base) {
  if (base.processor != unconfigured_fallback_cpu()) return ok();
  return fail(errc::refused,
              name + " runs with the CPU model " + fallback_cpu_model +
                  ", without AVX and mitigations, because no baseline was known at its start. "
                  "Upgrade all members, run muster doctor --vm, and restart the VM");
}

}  // namespace

void update_vm_warnings(const instances_settings& with, const instance& row, const container& c) {
  const auto me = with.acting();
  if (!me || !me->view->row<instance>(row.head.project, row.head.id)) return;
  resolve_vm_faults(with, *me, row);
  std::string failures;
  const auto has = running_hardware(c).value_or(hardware{});
  for (const auto& [subject, why] : has.failed)
    failures += (failures.empty() ? row.name + ": " : "; ") + subject + ": " + why;
  note(with, *me, warning_type::vm_changes_not_applied, key_of(row),
       failures.empty() ? ok() : status(fail(errc::refused, failures)));

  note(with, *me, warning_type::vm_cpu_outdated, key_of(row), check_cpu_model(row.name, has.base));

  const auto directory = container_directory(c.data_dir, c.id);
  const auto copy = load_copy_outcome(directory);
  if (!copy) return;
  ::unlink((directory + run_name + last_copy_name).c_str());
  const auto text =
      "The disks of " + row.name +
      " were copied without a file system freeze, as after a power cut: " + copy->reason;
  if (!copy->is_frozen) with.log(text);
  // A guest without an agent can never be frozen, so that case raises no warning.
  if (copy->is_frozen || copy->is_fault)
    note(with, *me, warning_type::vm_copy_not_frozen, key_of(row),
         copy->is_frozen ? ok() : status(fail(errc::timed_out, text)));
}

void report_emulation(const instances_settings& with, const acting_member& me, const container& c) {
  const auto has = running_hardware(c);
  if (!has) return;
  auto how = has->base.has_kvm ? ok() : check_kvm();
  if (how && !has->base.has_kvm)
    how = fail(errc::refused, "KVM did not work with the processor and firmware of " + c.host_name);
  note(with, me, warning_type::vms_emulated, {}, how);
}

void resolve_emulation_without_vms(const instances_settings& with, const acting_member& me,
                                   const std::map<object_id, instance>& rows) {
  for (const auto& [id, row] : rows)
    if (row.owner == me.self && is_machine(row)) return;
  note(with, me, warning_type::vms_emulated, {}, ok());
}

}  // namespace muster::instances::vms
