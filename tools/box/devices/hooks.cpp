#include "tools/box/devices/hooks.hpp"

#include "actors/host/instance_devices/host_interface.hpp"
#include "actors/host/instance_devices/run_steps.hpp"
#include "actors/host/instance_devices/vlans.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"
#include "storage/instances/device_record.hpp"
#include "tools/box/devices/bpffs.hpp"
#include "tools/box/devices/nics.hpp"
#include "tools/box/devices/routed_nics.hpp"
#include "tools/box/devices/static_addresses.hpp"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <limits>
#include <sched.h>

namespace muster::instances {

namespace {

/// The file that passes data to liblxc's hooks. It holds a `device_record` with the container's
/// NICs. The field `config` holds the sysctls and security.bpffs.*, and `notes` lists the NICs that
/// were removed.
constexpr const char* hook_file = "/hook";
constexpr const char* hook_failure_file = "/hook.error";

/// Returns the shell command for a liblxc hook. The command runs the executable of the shell's
/// parent, which is the container's monitor, a fork of muster-box. So the hook runs the same build
/// that wrote the hook file, even after an upgrade has replaced the program.
std::string hook_line(const char* type, const std::string& directory) {
  std::string quoted;
  for (const char c : directory) quoted += c == '\'' ? std::string("'\\''") : std::string(1, c);
  quoted = "'" + quoted + "'";
  const auto first =
      std::string_view(type) == "start" ? hook_server::shell_client(quoted) + "exec " : "";
  return first + "/proc/$PPID/exe " + hook_verb + " " + type + " " + quoted;
}

status set_sysctls_inside(const string_map& sysctls, pid_t init) {
  if (sysctls.empty()) return ok();
  for (const char* kind : {"ipc", "uts"}) {
    const auto path = "/proc/" + std::to_string(init) + "/ns/" + kind;
    const storage::descriptor target(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (target.fd < 0 || ::setns(target.fd, 0) != 0)
      return fail(errc::refused, "Failed to enter " + path + ": " + std::strerror(errno));
  }
  for (const auto& [name, value] : sysctls) {
    if (name.starts_with(bpffs_prefix)) continue;
    auto path = name;
    std::ranges::replace(path, '.', '/');
    const storage::descriptor file(::open(("/proc/sys/" + path).c_str(), O_WRONLY | O_CLOEXEC));
    if (file.fd < 0 || ::write(file.fd, value.data(), value.size()) < 0)
      return fail(errc::refused, "Failed to set linux.sysctl." + name + " to " + in_quotes(value) +
                                     ": " + std::strerror(errno));
  }
  return ok();
}

status set_up_nic(const container& c, const nic& n, pid_t init) {
  if (n.type == nic_type::ipvlan) return configure_ipvlan(n, netns::of_process(init));
  return run_steps(
      {[&] { return is_routed_nic(n) ? create_routed_nic(c, n, init) : configure_bridge_port(n); },
       [&] { return is_routed_nic(n) ? ok() : configure_static_ipv6(n, netns::of_process(init)); },
       [&] { return n.is_connected ? ok() : set_carrier(c, n); }});
}

bool needs_start_hook(const nic& n) {
  return n.type == nic_type::ipvlan || !n.is_connected || !n.own6.is_automatic ||
         !n.gateway6.is_automatic || !n.tagged_vlans.empty() ||
         (n.type == nic_type::veth && (n.vlan || n.mode == nic_mode::isolated));
}

status set_up_container(const device_record& record, const std::string& pid_text) {
  const auto pid = units::number(pid_text, std::numeric_limits<pid_t>::max());
  if (!pid) return fail(errc::refused, "The start hook did not get LXC_PID from liblxc");
  const auto init = static_cast<pid_t>(*pid);
  for (const auto& n : record.has.nics) {
    if (record.notes.contains(n.device)) continue;
    MUSTER_TRY(set_up_nic(record.has, n, init).context("device " + in_quotes(n.device)));
  }
  MUSTER_TRY(mount_bpffs(bpffs_keys_of(record.has.config), init));
  return set_sysctls_inside(record.has.config, init);
}

status run_start_hook(const std::string& directory, const std::string& pid_text) {
  const auto record = load_device_record(directory + hook_file);
  auto done = record ? set_up_container(*record, pid_text) : record.error();
  if (done) return done;
  // liblxc reports only the hook's exit code, so the error message is stored in a file.
  const auto noted =
      storage::write_passing_file(directory + hook_failure_file, done.error().detail);
  return noted ? done : noted;
}

status run_stop_hook(const device_record& record) {
  std::string entries;
  for (const auto& n : record.has.nics)
    if (!record.notes.contains(n.device)) entries += proxy_entries_of(n);
  for (const auto& n : record.has.nics) MUSTER_TRY(unroute_ipvlan(n));
  return remove_proxy_entries(entries);
}

status change_hooked_nic(const container& c, const nic& n, bool is_removed) {
  const auto directory = container_directory(c.data_dir, c.id);
  auto record = load_device_record(directory + hook_file);
  if (!record) return record.error().code == errc::not_found ? ok() : status(record.error());
  const auto at = std::ranges::find(record->has.nics, n.device, &nic::device);
  if (at == record->has.nics.end() || !is_routed_nic(*at) || at->name != n.name) return ok();
  *at = n;
  if (is_removed)
    record->notes[n.device] = "removed";
  else
    record->notes.erase(n.device);
  return store_device_record(directory + hook_file, *record);
}

}  // namespace

result<lxc_lines> prepare_hooks(const container& c) {
  device_record record;
  record.has.data_dir = c.data_dir;
  record.has.id = c.id;
  record.has.uuid = c.uuid;
  record.has.config = sysctls_set_by_host(c.config);
  record.has.config.merge(bpffs_keys_of(c.config));
  bool needs_stop_hook = false;
  for (auto n : c.nics) {
    if (is_routed_nic(n)) {
      MUSTER_TRY(check_routed_nic(c, n));
    } else if (!needs_start_hook(n)) {
      continue;
    }
    if (n.type == nic_type::veth) n.host_name = initial_name(c.uuid, n);
    needs_stop_hook = needs_stop_hook || !proxy_entries_of(n).empty();
    record.has.nics.push_back(std::move(n));
  }
  lxc_lines lines;
  if (record.has.nics.empty() && record.has.config.empty()) return lines;
  const auto directory = container_directory(c.data_dir, c.id);
  MUSTER_TRY(store_device_record(directory + hook_file, record));
  lines.emplace_back("lxc.hook.start-host", hook_line("start", directory));
  if (needs_stop_hook) lines.emplace_back("lxc.hook.post-stop", hook_line("stop", directory));
  return lines;
}

status run_hook(const std::vector<std::string>& arguments) {
  if (arguments.size() < 2) return fail(errc::bad_request, "Usage: hook start|stop DIRECTORY");
  const auto& directory = arguments[1];
  hook_server::remove_links(directory);
  const char* pid_text = std::getenv("LXC_PID");
  if (arguments[0] != "stop") return run_start_hook(directory, pid_text ? pid_text : "");
  const auto record = load_device_record(directory + hook_file);
  return record ? run_stop_hook(*record) : record.error();
}

hook_server serve_start_hook(const std::string& directory) {
  if (::access((directory + hook_file).c_str(), F_OK) != 0) return {directory, {}};
  return {directory, std::bind_front(run_start_hook, directory)};
}

std::string hook_failure(const std::string& directory) {
  const auto text = storage::read_file(directory + hook_failure_file);
  return text ? *text : std::string{};
}

status update_hooked_nic(const container& c, const nic& n) {
  return change_hooked_nic(c, n, false);
}

status disable_hooked_nic(const container& c, const nic& n) {
  return change_hooked_nic(c, n, true);
}

void remove_hook_files(const std::string& directory) {
  hook_server::remove_links(directory);
  for (const char* name : {hook_file, hook_failure_file}) ::unlink((directory + name).c_str());
  std::error_code missing;
  for (const auto& entry : std::filesystem::directory_iterator(directory, missing))
    if (const auto name = entry.path().filename().string();
        name.starts_with("wire.") || name.starts_with("routed."))
      ::unlink(entry.path().c_str());
}

}  // namespace muster::instances
