#include "actors/workflows/vms/vm_support.hpp"

#include "actors/host/personalities.hpp"
#include "actors/instances/vms/qemu.hpp"
#include "actors/instances/vms/vm_driver.hpp"
#include "schemas/basic/architectures.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"

namespace muster::workflows {

namespace {

vm_support parse_vm_support(const std::optional<std::string>& json) {
  const auto said = json_object::parse(json.value_or(""));
  if (!said) return {false, false, "it does not answer"};
  return {said->flag("machines"), said->flag("kvm"), said->text("why"),
          said->flag("lacks_personalities")};
}

}  // namespace

status check_all_support_vms(const state_view& s) {
  if (s.only<cluster>().value_or(cluster{}).level >= levels::fifth) return ok();
  return fail(errc::unavailable,
              "virtual machines need a newer version on all members: finish the upgrade");
}

std::string local_vm_support(const context& ctx) {
  const auto runs = instances::vms::check_qemu();
  const auto kvm = runs ? instances::vms::check_kvm(ctx.server().data_dir()) : runs;
  json_writer w;
  w.begin_object().field("machines", runs.ok()).field("kvm", kvm.ok());
  const auto supported = host::supported_architectures();
  w.field("lacks_personalities",
          supported.size() == 1 && !architectures::personalities_of(supported.front()).empty());
  return w.field("why", kvm ? "" : kvm.error().detail).end_object().take();
}

vm_support_map vm_support_of(const context& ctx, const state_view& s) {
  constexpr std::chrono::seconds tried_within{15};
  vm_support_map all;
  for (const auto& m : s.all<member>()) all[m.id()] = {false, false, "it is offline"};
  const auto others = ctx.others_online(s);
  const auto said = ctx.ask_each(
      others, [](const member&) { return "/internal/machines"; }, clock::now() + tried_within);
  for (std::size_t i = 0; i < others.size(); ++i) all[others[i].id()] = parse_vm_support(said[i]);
  all[ctx.server().self()] = parse_vm_support(local_vm_support(ctx));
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

}  // namespace muster::workflows
