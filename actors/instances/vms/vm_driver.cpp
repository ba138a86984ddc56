#include "actors/instances/vms/vm_driver.hpp"

#include "actors/instances/devices/reservations.hpp"
#include "actors/instances/limits/cgroups.hpp"
#include "actors/instances/vms/agent_calls.hpp"
#include "actors/instances/vms/changes.hpp"
#include "actors/instances/vms/hardware_file.hpp"
#include "actors/instances/vms/lifecycle.hpp"
#include "actors/instances/vms/qemu.hpp"
#include "actors/instances/vms/reconfiguration.hpp"
#include "actors/instances/vms/vm_files.hpp"
#include "schemas/basic/units.hpp"

namespace muster::instances::vms {

namespace {

/// Returns the configuration with only the limits that cgroups enforce on QEMU. The other limits
/// are virtual hardware.
container cgroup_limits_only(container c) {
  std::erase_if(c.config, [](const auto& item) {
    const std::string& key = item.first;
    const bool is_pinned = key == "limits.cpu" && units::cpu_set(item.second);
    return !is_pinned && !key.starts_with("limits.cpu.") && key != "limits.disk.priority";
  });
  return c;
}

}  // namespace

std::pair<std::string, std::string> vm_driver::program() const {
  auto both = lxc_driver::program();
  const auto version = qemu_version();
  return version.empty() ? both : std::pair(both.first + " | qemu", both.second + " | " + version);
}

/// Creates the instance's files. Skips the image for a VM that already has its files, or has
/// received them from another member.
status vm_driver::create(const container& c) {
  const auto directory = container_directory(c.data_dir, c.id);
  if (!c.is_machine || (c.tree.empty() && !path_exists(directory + "/rootfs") &&
                        !path_exists(directory + "/" + arrived_name)))
    return lxc_driver::create(c);
  const auto who = take_place(c);
  return who ? ok() : status(who.error());
}

status vm_driver::start(const container& c) {
  auto started = lxc_driver::start(c);
  if (started && c.is_machine) (void)limit(c).ok();  // the next reconcile reports rejected limits
  return started;
}

status vm_driver::limit(const container& c) {
  if (!c.is_machine) return lxc_driver::limit(c);
  if (pid_of(c.id) == 0) return ok();
  reserve(c);
  return apply_cgroup_limits(c.data_dir, c.id, all_limits(cgroup_limits_only(c)));
}

bool vm_driver::has_devices(const container& c) const {
  return c.is_machine ? pid_of(c.id) == 0 || vms::is_configuration_applied(c)
                      : lxc_driver::has_devices(c);
}

status vm_driver::provide_unpacked_image(const container& c, object_id from) {
  return c.is_machine ? check_pool(c.pool) : lxc_driver::provide_unpacked_image(c, from);
}

result<int> vm_driver::files(const container& c) {
  if (!c.is_machine) return lxc_driver::files(c);
  if (pid_of(c.id) == 0)
    return fail(
        errc::bad_request,
        "Instance is not running: access to the files of a virtual machine needs its agent");
  if (is_halted(container_directory(c.data_dir, c.id)))
    return fail(errc::busy, "the instance is paused, or being moved; try again");
  if (auto answers = check_agent(c); !answers) return answers.error();
  return call_agent(c, message_type::files);
}

void vm_driver::rebalance_cpus(const std::map<object_id, string_map>& configs) {
  auto of_containers = configs;
  std::erase_if(of_containers, [&](const auto& one) {
    return has_run_here(container_directory(data_dir(), one.first));
  });
  lxc_driver::rebalance_cpus(of_containers);
}

status check_kvm(const std::string& data_dir) {
  return ended_well(run_box({"try-kvm", "data_dir=" + data_dir}, std::chrono::seconds(30)));
}

status copy_disks(const container& c, const std::string& to, const std::string& into,
                  const volume_copies& volumes) {
  helper_wish w{c, {{"to", to}, {"into", into}}, {}, {}};
  for (const auto& [from, files] : volumes) w.command.insert(w.command.end(), {from, files});
  return ended_well(run_box_into({"keep", helper_message_word, container_name(c.id)},
                                 std::chrono::minutes(2), encode(w),
                                 [](std::string_view) { return ok(); }));
}

result<container_lock> lock_volume(const std::string& directory, const std::string& name) {
  std::optional<container_lock> held;
  const auto is_taken = [&]() -> result<bool> {
    auto lock = container_lock::take(directory, container_lock::when_held::refuse);
    if (!lock) return lock.error().code == errc::busy ? result<bool>(false) : lock.error();
    held.emplace(*std::move(lock));
    return true;
  };
  const auto taken =
      wait_until(is_taken, std::chrono::seconds(30),
                 "Storage volume \"" + name + "\" is busy with another operation: try again");
  if (!held) return taken.error();
  return *std::move(held);
}

bool writes_to(const container& c, const std::string& volume) {
  const auto has = running_hardware(c);
  return has && std::ranges::any_of(has->devices, [&](const auto& one) {
           return !one.second.is_read_only() && value_in(one.second.attributes, "volume") == volume;
         });
}

bool has_open(const container& c, const std::string& volume) {
  const auto has = running_hardware(c);
  return has && std::ranges::any_of(has->devices, [&](const auto& one) {
           return value_in(one.second.attributes, "volume") == volume;
         });
}

std::optional<hardware> running_hardware(const container& c) {
  if (!qemu_of(c)) return std::nullopt;
  auto has = load_hardware(container_directory(c.data_dir, c.id) + run_name);
  return has ? std::optional(*std::move(has)) : std::nullopt;
}

string_map pending_changes_of(const container& c) {
  const auto has = running_hardware(c);
  return has ? pending_changes(*has, c, memory_total_bytes()) : string_map{};
}

}  // namespace muster::instances::vms
