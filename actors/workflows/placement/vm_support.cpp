#include "actors/workflows/placement/vm_support.hpp"

#include "actors/host/personalities.hpp"
#include "actors/host/qemu/changes.hpp"
#include "actors/host/qemu/hardware_file.hpp"
#include "actors/host/qemu/qemu.hpp"
#include "actors/instances/vms/vm_disks.hpp"
#include "schemas/basic/architectures.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/shared_pools.hpp"

namespace muster::workflows {

vm_support local_vm_support(const context& ctx) {
  const auto runs = instances::vms::check_qemu();
  const auto kvm = runs ? instances::vms::check_kvm(ctx.server().data_dir()) : runs;
  const auto supported = host::supported_architectures();
  return {runs.ok(), kvm.ok(), kvm ? "" : kvm.error().detail,
          supported.size() == 1 && !architectures::personalities_of(supported.front()).empty()};
}

vm_support_map vm_support_of(const context& ctx, const state_view& s) {
  constexpr std::chrono::seconds tried_within{15};
  vm_support_map all;
  for (const auto& m : s.all<member>()) all[m.id()] = {false, false, "it is offline"};
  const auto others = ctx.others_online(s);
  const auto said = ctx.peers().query_each(
      others, [](const member&) { return calls::report_vm_support{}; }, tried_within);
  for (std::size_t i = 0; i < others.size(); ++i)
    all[others[i].id()] = said[i] ? *said[i] : vm_support{false, false, "it does not answer"};
  all[ctx.server().self()] = local_vm_support(ctx);
  return all;
}

void exclude_without_vm_support(const vm_support_map& all, scheduler::wish& of) {
  const bool is_kvm_anywhere =
      std::any_of(all.begin(), all.end(), [](const auto& m) { return m.second.has_kvm; });
  for (const auto& [id, one] : all)
    if (!one.runs_vms)
      of.without_machines.push_back(id);
    else if (is_kvm_anywhere && !one.has_kvm)
      of.emulating.push_back(id);
}

void exclude_without_personality(const vm_support_map& all, scheduler::wish& of) {
  if (!architectures::is_personality(of.architecture)) return;
  for (const auto& [id, one] : all)
    if (one.lacks_personalities) of.without_machines.push_back(id);
}

status filter_by_personality(const context& ctx, const state_view& s,
                             scheduler::placement_wish& asked) {
  if (!architectures::is_personality(asked.bounds.architecture)) return ok();
  auto all = vm_support_of(ctx, s);
  exclude_without_personality(all, asked.bounds);
  if (!asked.target || !all[asked.target].lacks_personalities) return ok();
  const auto name = s.row<member>({}, {asked.target.value}).value_or(member{}).name;
  return fail(errc::bad_request, "Cluster member \"" + name + "\" cannot run the architecture " +
                                     asked.bounds.architecture +
                                     ": its kernel or processor has no 32-bit mode");
}

status filter_by_vm_support(const context& ctx, const state_view& s,
                            scheduler::placement_wish& asked) {
  auto all = vm_support_of(ctx, s);
  exclude_without_vm_support(all, asked.bounds);
  const bool has_nobody = asked.bounds.without_machines.size() == all.size();
  const auto id = asked.target ? asked.target : ctx.server().self();
  if (all[id].runs_vms || (!asked.target && !has_nobody)) return ok();
  const auto name = s.row<member>({}, {id.value}).value_or(member{}).name;
  return fail(errc::bad_request,
              "Cluster member \"" + name + "\" runs no virtual machines: " + all[id].why);
}

bool wants_live_move(const state_view& s, const instance& i) {
  return is_machine(i) && units::is_true(value_in(expand(s, i).config, "migration.stateful"));
}

status check_live_move(const context& ctx, const instance& i) {
  const auto no = [](const std::string& why) { return fail(errc::bad_request, why); };
  if (i.wanted != power::running || ctx.drivers().processes->pid_of(i.head.id) == 0)
    return no("it is paused, or not running");
  const instances::virtual_machine box(
      instances::container_of(*ctx.server().local_view(), i, ctx.server().data_dir()));
  const auto directory = instances::container_directory(box.data_dir, box.id);
  if (instances::vms::is_halted(directory)) return no("its previous move has not finished yet");
  const auto s = ctx.server().local_view();
  if (has_shared_root(*s, i))
    return no("its root disk is in a shared pool, which only one member can mount");
  if (const auto& vm = box.vm(); !supports(*s, feature::extended_vm_devices))
    for (const auto& drive : vm.drives)
      if (!drive.source.empty() && !drive.source.ends_with(":config"))
        return no("its device \"" + drive.device +
                  "\" would stay behind until all members are upgraded");
  const auto has = instances::vms::load_hardware(directory + instances::vms::run_name);
  if (!has) return no("its hardware is not known: " + has.error().detail);
  const auto why = instances::vms::live_move_obstacle(*has, box);
  return why.empty() ? ok() : no(why);
}

}  // namespace muster::workflows
