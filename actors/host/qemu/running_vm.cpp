#include "actors/host/qemu/running_vm.hpp"

#include "actors/host/limits/cgroups.hpp"
#include "actors/host/qemu/changes.hpp"
#include "actors/host/qemu/hardware_file.hpp"
#include "actors/host/qemu/qemu_migration.hpp"
#include "schemas/basic/text_rules.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/identity.hpp"

#include <csignal>
#include <fstream>
#include <sys/socket.h>

namespace muster::instances::vms {

status kill_process(const process_mark& one) {
  begin_kill(one, SIGKILL);
  if (wait_until_ended(one, 10'000)) return ok();
  return fail(errc::refused,
              "process " + std::to_string(one.pid) + " of the VM was killed but did not exit");
}

std::optional<incoming_vm> find_incoming_vm(const std::string& directory) {
  incoming_vm one;
  std::ifstream(directory + waiting_name) >> one.qemu.pid >> one.qemu.since >> one.disk;
  return is_alive(one.qemu) ? std::optional(one) : std::nullopt;
}

std::optional<process_mark> qemu_of(const container& c) {
  const auto run = load_run_mark(container_directory(c.data_dir, c.id));
  return run && life_of(*run) == life::running ? std::optional(run->init) : std::nullopt;
}

std::string forwards_of(const container& c) {
  std::string all;
  for (const auto& p : c.proxies) all += p.device + " " + p.listen + " " + p.connect + "\n";
  return all;
}

std::string backend_id_of(const std::string& name, const vm_device& one) {
  return one.kind() == "root" ? root_node : "p" + sha256_hex(name).substr(0, 16);
}

bool has_forwards(const container& c) {
  const auto noted =
      storage::read_file(container_directory(c.data_dir, c.id) + run_name + forwards_name);
  return noted && *noted == forwards_of(c);
}

bool is_configuration_applied(const container& c) {
  const auto directory = container_directory(c.data_dir, c.id);
  const auto has = load_hardware(directory + run_name);
  return !has || (matches_configuration(*has, virtual_machine(c), memory_total_bytes()) &&
                  has_forwards(c) && !has_unplugged(directory));
}

std::vector<std::string> writable_nodes(const hardware& of) {
  std::vector<std::string> all;
  for (const auto& [name, one] : of.devices)
    if (one.kind() == "root" ||
        (one.kind() == "disk" && !one.is_read_only() && one.slot != absent_slot))
      all.push_back(backend_id_of(name, one));
  return all;
}

string_map moved_volumes_in(const std::string& directory) {
  string_map all;
  std::ifstream lines(directory + moved_volumes_name);
  for (std::string from, to; lines >> from >> to;)
    if (text_rules::check_path_name("volume", to)) all[from] = to;
  return all;
}

result<int> incoming_socket(const std::string& directory, bool for_memory) {
  if (!for_memory) return connect_to_unix_socket(directory + incoming_name, "disk");
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return errno_failure("create a socket");
  storage::descriptor ours(ends[0]);
  const storage::descriptor theirs(ends[1]);
  qmp to(directory + incoming_name);
  MUSTER_TRY(to.pass_descriptor("memory", theirs.fd));
  MUSTER_TRY(to.execute("migrate-incoming", {{"uri", "fd:memory"}}));
  return std::exchange(ours.fd, -1);
}

status confirm_incoming(const std::string& directory) {
  const auto dir = directory + incoming_name;
  qmp to(dir);
  const auto has_all = [&]() -> result<bool> {
    const auto now = to.query_status("query-status");
    return now ? result<bool>(*now == "paused") : now.error();
  };
  MUSTER_TRY(wait_until(has_all, std::chrono::seconds(20),
                        "timed out waiting for the rest of the VM's memory"));
  // Stop the NBD server, because a disk may have only one writer.
  MUSTER_TRY(to.execute("nbd-server-stop"));
  for (const auto& node : list_of(to.query("query-named-block-nodes", {{"flat", true}})))
    if (const auto name = node.text("node-name"); name.starts_with(copy_node_of(root_node)))
      MUSTER_TRY(to.execute("blockdev-del", {{"node-name", name}}));
  return storage::write_passing_file(dir + whole_name, "");
}

void kill_incoming(const std::string& directory) {
  if (const auto one = find_incoming_vm(directory + incoming_name))
    warn_on_error(kill_process(one->qemu),
                  "Failed to end the QEMU process of an incoming migration in " + directory);
  std::error_code ignored;
  std::filesystem::remove_all(directory + incoming_name, ignored);
}

void abandon_incoming(const std::string& data_dir, object_id id) {
  const auto directory = container_directory(data_dir, id);
  if (!has_incoming(directory)) return;
  kill_incoming(directory);
  remove_cgroups(data_dir, id);
}

std::optional<hardware> running_hardware(const container& c) {
  if (!qemu_of(c)) return std::nullopt;
  auto has = load_hardware(container_directory(c.data_dir, c.id) + run_name);
  return has ? std::optional(*std::move(has)) : std::nullopt;
}

string_map pending_changes_of(const container& c) {
  const auto has = running_hardware(c);
  return has ? pending_changes(*has, virtual_machine(c), memory_total_bytes()) : string_map{};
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
           return value_in(one.second.attributes, "volume") == volume ||
                  value_in(one.second.attributes, "directory") == volume;
         });
}

}  // namespace muster::instances::vms
