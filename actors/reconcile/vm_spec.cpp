#include "actors/reconcile/vm_spec.hpp"

#include "actors/host/qemu/cpu_baseline.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/sha256.hpp"

#include <algorithm>

namespace muster::instances::vms {

namespace {

constexpr const char* cpu_model_key = "instances.vm.cpu.x86_64.baseline";
constexpr const char* cpu_flags_key = "instances.vm.cpu.x86_64.flags";

}  // namespace

std::string generation_id_of(const instance& row) {
  const auto failover =
      is_machine(row) && !row.lost.empty() ? "/" + std::to_string(row.lost.back()) : "";
  const bool has_first_files = row.tree.empty() || row.tree == "tree-" + row.uuid;
  return has_first_files && failover.empty()
             ? row.uuid
             : shaped_as_uuid(sha256_hex(row.uuid + row.tree + failover));
}

host_cpu cpu_of_member(const state_view& s, member_id id) {
  return s.row<device_report>({}, {id.value}).value_or(device_report{}).cpu;
}

status choose_cpu(const state_view& s, const instance& row, container& c) {
  auto* vm = c.if_vm();
  if (vm == nullptr || !units::is_true(value_in(c.config, "migration.stateful"))) return ok();
  // A VM that was not placed in a group may move to any member, and takes the keys of the default
  // group.
  const auto placed_in = value_in(row.config, "volatile.cluster.group");
  const auto group = s.by_name<cluster_group>({}, placed_in.empty() ? "default" : placed_in)
                         .value_or(cluster_group{});
  std::vector<host_cpu> members;
  for (const auto& m : s.all<member>())
    if (!m.is_witness && (placed_in.empty() || std::ranges::count(m.groups, placed_in) != 0))
      members.push_back(cpu_of_member(s, m.id()));
  const auto own = cpu_of_member(s, row.owner);
  const auto model = value_in(group.config, cpu_model_key);
  const auto flags = value_in(group.config, cpu_flags_key);
  vm->is_cpu_model_configured = !model.empty() || !flags.empty();
  vm->cpu_model = model.empty() ? baseline_cpu(own, members) : model;
  if (vm->cpu_model.empty() && flags.empty()) return ok();
  if (vm->cpu_model.empty()) vm->cpu_model = fallback_cpu_model;
  vm->cpu_model = configured_cpu(vm->cpu_model, flags, own, members);
  const bool is_valid = (model.empty() || is_cpu_name(model)) && is_cpu_flag_list(flags);
  const auto why =
      is_valid ? cpu_obstacle(vm->cpu_model, {}, own) : "the CPU model or a flag is invalid";
  if (why.empty()) return ok();
  return fail(errc::refused, "Cannot start " + in_quotes(row.name) + ": " + why +
                                 ". Change instances.vm.cpu.x86_64.* of the cluster group " +
                                 in_quotes(group.name));
}

}  // namespace muster::instances::vms
