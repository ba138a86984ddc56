#include "schemas/keys/instance_key_table.hpp"

#include "schemas/applications.hpp"
#include "schemas/basic/ip_text.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/keys/shared_keys.hpp"

#include <algorithm>

namespace muster {

std::optional<std::uint64_t> hard_process_limit(std::string_view v) {
  const auto limit = [](std::string_view one) {
    return one == "unlimited" ? std::optional(UINT64_MAX) : units::number(one);
  };
  const auto colon = v.find(':');
  const auto soft = limit(v.substr(0, colon));
  const auto hard = colon == std::string_view::npos ? soft : limit(v.substr(colon + 1));
  return soft && hard && *soft <= *hard ? hard : std::nullopt;
}

namespace {
namespace instance_rows {

constexpr std::uint64_t cpus_max = 4096;
// An arbitrary host memory size, against which percentages are validated.
constexpr std::uint64_t some_memory = 1ULL << 40;

bool is_cpus(std::string_view v) {
  return units::cpu_set(v) || (units::cpu_count(v) > 0U && units::cpu_count(v) <= cpus_max);
}

bool is_oom_priority(std::string_view v) {
  return units::number(v.substr(v.starts_with('-') ? 1 : 0), 1000).has_value();
}
bool is_signed(std::string_view v) { return values::is_count(v.substr(v.starts_with('-'))); }
bool is_nodes(std::string_view v) {
  return v == "balanced" || units::cpu_set(v) || units::number(v, cpus_max);
}
bool is_autostart(std::string_view v) { return v == "last-state" || values::is_flag(v); }
bool is_module_list(std::string_view v) {
  constexpr std::string_view fits =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-, ";
  return v.find_first_not_of(fits) == std::string_view::npos && v.find(",-") == v.npos &&
         v[0] != '-';
}
bool is_memory(std::string_view v) {
  return units::bytes_or_percent(v, some_memory).value_or(0) >= instance_memory_bytes_min;
}
bool is_positive(std::string_view v) { return units::number(v, 1ULL << 31).value_or(0) != 0; }
/// Returns whether `v` is a valid process limit: from 1 to the kernel's maximum number of PIDs.
bool is_process_count(std::string_view v) { return units::number(v, 1 << 22).value_or(0) != 0; }
bool is_shutdown(std::string_view v) {
  return values::is_one_of(v, {"stop", "stateful-stop", "force-stop"});
}
bool is_device_family(std::string_view v) { return values::is_one_of(v, {"virtio", "emulated"}); }

bool is_enforcement(std::string_view v) { return values::is_one_of(v, {"hard", "soft"}); }
bool is_swap(std::string_view v) { return values::is_flag(v) || values::is_size(v); }
/// Returns whether `v` is a valid CPU allowance, such as "50%" or "25ms/100ms".
bool is_allowance(std::string_view v) {
  if (v.ends_with('%')) return units::number(v.substr(0, v.size() - 1), 100).value_or(0) != 0;
  const auto slash = v.find('/');
  if (slash == std::string_view::npos) return false;
  constexpr std::uint64_t period_ms_max = 1000;  // the kernel's longest CFS period
  for (const auto part : {v.substr(0, slash), v.substr(slash + 1)})
    if (!part.ends_with("ms") ||
        units::number(part.substr(0, part.size() - 2), period_ms_max).value_or(0) == 0)
      return false;
  return true;
}
bool is_kernel_limit(std::string_view v) { return hard_process_limit(v).has_value(); }
bool is_evacuation(std::string_view v) {
  return values::is_one_of(v, {"auto", "migrate", "live-migrate", "refresh-migrate", "stop",
                               "stateful-stop", "force-stop"});
}

bool is_placement_policy(std::string_view v) { return values::is_one_of(v, {"spread", "compact"}); }
bool is_place(std::string_view v) { return values::is_one_of(v, {"member", "domain"}); }
bool is_rigor(std::string_view v) { return values::is_one_of(v, {"strict", "permissive"}); }

bool is_replica_count(std::string_view v) {
  return units::number(v, application_replicas_max).has_value();
}
bool is_rollout_seconds(std::string_view v) { return units::number(v, 86'400).has_value(); }
bool is_strategy(std::string_view v) {
  return values::is_one_of(v, {"auto", "start-first", "stop-first"});
}
bool is_command(std::string_view v) {
  return !split_command(v).value_or(std::vector<std::string>{}).empty();
}
bool is_container_directory(std::string_view v) { return v.starts_with('/'); }
bool is_container_id(std::string_view v) { return units::number(v, UINT32_MAX - 1).has_value(); }
bool is_ipv4_address(std::string_view v) {
  const auto address = ip_text::parse_one(v);
  return address && address->family == 4;
}
bool is_address_with_prefix_length(std::string_view v) {
  const auto slash = v.find('/');
  return slash != std::string_view::npos && is_ipv4_address(v.substr(0, slash)) &&
         units::number(v.substr(slash + 1), 32);
}
bool are_name_servers(std::string_view v) {
  const auto all = units::words(v);
  return std::all_of(all.begin(), all.end(),
                     [](const auto& one) { return ip_text::parse_one(one).has_value(); });
}
bool are_domains(std::string_view v) {
  return v.find_first_not_of(
             "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_, ") ==
         std::string_view::npos;
}
bool is_health_check(std::string_view v) {
  return v == "none" || health_check_of({{"oci.healthcheck", std::string(v)}});
}

bool is_drill_timeout(std::string_view v) { return units::number(v, 900).value_or(0) != 0; }

/// A placeholder for values whose parser lives in the code that uses them. It rejects every value;
/// `http::instance_keys` replaces it with the real parser.
constexpr value_kind parsed_by_api{"string", [](std::string_view) { return false; }};

constexpr value_kind signed_count{"integer", is_signed};
constexpr value_kind oom_priority{"integer", is_oom_priority};
constexpr value_kind flag_or_size{"string", is_swap};

using namespace key_columns;
constexpr config_key instance_table[] = {
    {"agent.nic_config", values::flag, start, harmless, allowed,
     "Whether the agent gives the interfaces of a virtual machine the names and MTUs of its NICs",
     "false"},
    {"application.drain",
     {"integer", is_rollout_seconds},
     acts,
     harmless,
     allowed,
     "Profile key: seconds between a replica's removal from load balancers and its stop",
     "2"},
    {"application.image", values::any, acts, harmless, allowed,
     "Profile key: alias or fingerprint of the image of the application's replicas"},
    {"application.min_healthy",
     {"integer", is_rollout_seconds},
     acts,
     harmless,
     allowed,
     "Profile key: seconds that a new replica must serve before the rollout continues; unset: 1 "
     "with a health check, else 5"},
    {"application.paused", values::flag, acts, harmless, allowed,
     "Profile key: whether changes wait instead of being rolled out", "false"},
    {"application.replicas",
     {"integer", is_replica_count},
     acts,
     harmless,
     allowed,
     "Profile key: number of instances that the cluster keeps running from the profile"},
    {"application.restarted", values::any, acts, harmless, allowed,
     "Profile key: a change of this value replaces all replicas"},
    {"application.rollback", values::flag, acts, harmless, allowed,
     "Profile key: whether a failed stop-first rollout returns to the last good revision", "true"},
    {"application.strategy",
     {"string", is_strategy},
     acts,
     harmless,
     allowed,
     "Profile key: start-first, stop-first, or auto: stop first if a resource is exclusive",
     "auto"},
    {"application.timeout",
     {"integer", is_rollout_seconds},
     acts,
     harmless,
     allowed,
     "Profile key: seconds after which a new replica that does not serve fails the rollout",
     "120"},
    {"backups.incremental", values::flag, acts, harmless, allowed,
     "Whether a vault reads only the changed parts of a running virtual machine's disks. If false, "
     "each disk is read and stored as one file",
     "true"},
    {"boot.autorestart", values::flag, acts, harmless, allowed,
     "Whether the instance is restarted when it exits, up to ten times a minute. Application "
     "containers and crashed instances with `cluster.healing` go on with increasing delays. "
     "Without this key, only failed application "
     "containers and crashed instances with `cluster.healing` are restarted",
     "false"},
    {"boot.autostart",
     {"string", is_autostart},
     acts,
     harmless,
     allowed,
     "Whether the instance starts with the server; last-state: if it was running before",
     "last-state"},
    {"boot.autostart.delay", values::seconds, acts, harmless, allowed,
     "Seconds to wait after the instance has started before starting the next one", "0"},
    {"boot.autostart.priority", values::count, acts, harmless, allowed,
     "Start order, highest first; instances without priority and delay start before all others"},
    {"boot.host_shutdown_action",
     {"string", is_shutdown},
     acts,
     harmless,
     allowed,
     "How the instance is stopped when the server shuts down: stop, force-stop, or stateful-stop "
     "for a virtual machine with migration.stateful",
     "stop"},
    {"boot.host_shutdown_timeout", values::seconds, acts, harmless, allowed,
     "Seconds to wait for the instance to stop cleanly when the server shuts down", "30"},
    {"boot.stop.priority", signed_count, acts, harmless, allowed, "Stop order, highest first", "0"},
    {"cloud-init.", values::any, acts, secret, allowed,
     "Data for cloud-init, if the templates of the image pass it on"},
    {"cluster.drill.check",
     {"string", is_health_check},
     acts,
     secret,
     allowed,
     "What a drill checks in the instance's copy: tcp:PORT, http:PORT/PATH, a command, or none; by "
     "default, oci.healthcheck"},
    {"cluster.drill.timeout",
     {"integer", is_drill_timeout},
     acts,
     harmless,
     allowed,
     "Seconds, from 1 to 900, in which the copy of a drill must pass its check",
     "120"},
    {"cluster.evacuate",
     {"string", is_evacuation},
     acts,
     harmless,
     allowed,
     "What an evacuation does with the instance: auto (move it if possible), migrate, "
     "refresh-migrate, stop or "
     "force-stop",
     "auto"},
    {"cluster.healing", replica_values::healing, acts, harmless, allowed,
     "What happens if the instance's member is lost. replica: it fails over to its newest replica "
     "on another member. recreate: it is recreated from its image there, without the files that it "
     "has written"},
    {"cluster.rebalance",
     {"string", [](std::string_view v) { return v == "restart"; }},
     acts,
     harmless,
     allowed,
     "restart: rebalancing may stop the instance and start it on another member"},
    {"cluster.replicas", replica_values::count, acts, harmless, allowed,
     "Number of other members that keep a replica of the instance's files, 0 to 5", "0"},
    {"cluster.replicas.interval", replica_values::interval, acts, harmless, allowed,
     "Interval between replica syncs", "10s"},
    {"cluster.replicas.oldest",
     {"string", values::is_span},
     acts,
     harmless,
     allowed,
     "Maximum age of a replica for automatic failover",
     "2d"},
    {"environment.", values::any, start, secret, allowed,
     "Environment variables of the instance's processes"},
    {"hardware.devices",
     {"string", is_device_family},
     start,
     harmless,
     allowed,
     "Default disks, NICs and screen of a virtual machine: virtio, or emulated for SATA, e1000 and "
     "VGA. Unset: emulated if image.os names Windows"},
    {"hardware.watchdog", values::flag, start, harmless, allowed,
     "Whether a virtual machine has a watchdog timer, which resets a guest that hangs", "false"},
    {"image.", values::any, acts, secret, allowed, "Properties of the instance's image"},
    {"initial.nvram.", values::any, acts, secret, allowed,
     "GUID.NAME: UEFI variable of a new NVRAM, as JSON"},
    {"initial.nvram-binary.", values::any, acts, secret, allowed,
     "GUID.NAME: UEFI variable of a new NVRAM, as [ATTRIBUTES:]BASE64"},
    {"initial.secureboot.", values::any, acts, secret, allowed,
     "pk, kek, db, dbx, dbt or mok: Secure Boot keys of a new NVRAM, as PEM"},
    {"limits.cpu",
     {"string", is_cpus},
     acts,
     harmless,
     allowed,
     "Number of CPUs, or a set of CPUs: 0-1,3. For a virtual machine also a topology: "
     "sockets=2,cores=4,threads=2"},
    {"limits.cpu.allowance",
     {"string", is_allowance},
     acts,
     harmless,
     allowed,
     "Share of CPU time (50%), or time in each period (25ms/100ms)",
     "100%"},
    {"limits.cpu.nodes",
     {"string", is_nodes},
     acts,
     harmless,
     allowed,
     "NUMA nodes of the instance's CPUs; balanced: the node that the fewest other instances use"},
    {"limits.cpu.priority", values::priority, acts, harmless, allowed,
     "CPU scheduling priority under contention, 0 to 10", "10"},
    {"limits.disk.priority", values::priority, acts, harmless, allowed,
     "Disk I/O priority under contention, 0 to 10", "5"},
    {"limits.hugepages.1GB", values::size, acts, harmless, allowed, "Limit of 1 GB huge pages"},
    {"limits.hugepages.1MB", values::size, acts, harmless, allowed, "Limit of 1 MB huge pages"},
    {"limits.hugepages.2MB", values::size, acts, harmless, allowed, "Limit of 2 MB huge pages"},
    {"limits.hugepages.64KB", values::size, acts, harmless, allowed, "Limit of 64 KB huge pages"},
    {"limits.kernel.",
     {"string", is_kernel_limit},
     start,
     harmless,
     allowed,
     "Process resource limits, by their names in setrlimit(2): limits.kernel.nofile"},
    {"limits.memory",
     {"string", is_memory},
     acts,
     harmless,
     allowed,
     "Memory limit: 512MiB, or 10% of the host's memory"},
    {"limits.memory.enforce",
     {"string", is_enforcement},
     acts,
     harmless,
     allowed,
     "hard, or soft: the limit applies only when the host is short of memory",
     "hard"},
    {"limits.memory.hotplug", flag_or_size, start, harmless, allowed,
     "Whether memory can be added to a running virtual machine, or up to which total", "true"},
    {"limits.memory.hugepages", values::flag, start, harmless, guarded,
     "Whether the memory of a virtual machine consists of the host's reserved 2 MiB pages",
     "false"},
    {"limits.memory.oom_priority", oom_priority, acts, harmless, guarded,
     "From -1000 to 1000: the host's OOM killer prefers instances with a high value", "0"},
    {"limits.memory.swap",
     {"string", is_swap},
     acts,
     harmless,
     allowed,
     "Whether the instance may swap, or how much",
     "true"},
    {"limits.memory.swap.priority", values::priority, acts, harmless, allowed,
     "Swap priority, 0 to 10: 10 is swapped out last", "10"},
    {"limits.processes",
     {"integer", is_process_count},
     acts,
     harmless,
     allowed,
     "Maximum number of processes"},
    {"linux.kernel_modules",
     {"string", is_module_list},
     start,
     harmless,
     guarded,
     "Kernel modules to load before the instance starts"},
    {"linux.sysctl.", values::any, start, harmless, allowed, "Values of sysctl in the container"},
    {"migration.incremental.memory", values::flag, none, harmless, allowed,
     "Whether memory is transferred incrementally while the instance runs", "false"},
    {"migration.incremental.memory.goal", values::count, none, harmless, allowed,
     "Percentage of memory to have in sync before the instance is stopped", "70"},
    {"migration.incremental.memory.iterations", values::count, none, harmless, allowed,
     "Maximum number of memory transfer iterations", "10"},
    {"migration.stateful", values::flag, start, harmless, allowed,
     "Whether a virtual machine keeps running while it moves to another member (live migration), "
     "and can be stopped or snapshotted with its memory",
     "false"},
    {"nvidia.driver.capabilities", values::any, start, harmless, guarded,
     "NVIDIA driver capabilities that the instance needs", "compute,utility"},
    {"nvidia.require.cuda", values::any, start, harmless, guarded, "Required CUDA version"},
    {"nvidia.require.driver", values::any, start, harmless, guarded,
     "Required NVIDIA driver version"},
    {"nvidia.runtime", values::flag, start, harmless, guarded,
     "Whether NVIDIA's driver and all GPUs are passed into the container, by nvidia-container-cli",
     "false"},
    {"oci.address",
     {"string", is_address_with_prefix_length},
     start,
     harmless,
     allowed,
     "Address of an application container on an unmanaged network: 192.0.2.7/24"},
    {"oci.cwd",
     {"string", is_container_directory},
     start,
     harmless,
     allowed,
     "Working directory of the container's program"},
    {"oci.dns.domain",
     {"string", are_domains},
     start,
     harmless,
     allowed,
     "DNS domain of the container"},
    {"oci.dns.nameservers",
     {"string", are_name_servers},
     start,
     harmless,
     allowed,
     "DNS servers; unset: those of the container's network"},
    {"oci.dns.search",
     {"string", are_domains},
     start,
     harmless,
     allowed,
     "DNS search domains; unset: those of the container's network"},
    {"oci.entrypoint",
     {"string", is_command},
     start,
     secret,
     allowed,
     "Program to run, with arguments, quoted as in a shell"},
    {"oci.files.", values::any, start, secret, allowed,
     "Read-only files of an application container: NAME.content, NAME.path (default "
     "/run/secrets/NAME) and NAME.mode (default 0444)"},
    {"oci.gateway",
     {"string", is_ipv4_address},
     start,
     harmless,
     allowed,
     "Gateway of oci.address"},
    {"oci.gid",
     {"integer", is_container_id},
     start,
     harmless,
     allowed,
     "Group that the container's program runs as"},
    {"oci.healthcheck",
     {"string", is_health_check},
     acts,
     secret,
     allowed,
     "Health check: tcp:PORT, http:PORT/PATH, a command, or none"},
    {"oci.healthcheck.interval", values::seconds, acts, harmless, allowed,
     "Seconds between two health checks", "10"},
    {"oci.healthcheck.retries", values::count, acts, harmless, allowed,
     "Number of consecutive failed health checks after which the container is unhealthy", "3"},
    {"oci.healthcheck.start", values::seconds, acts, harmless, allowed,
     "Seconds after the start during which failed health checks are ignored", "60"},
    {"oci.healthcheck.timeout", values::seconds, acts, harmless, allowed,
     "Timeout of one health check, in seconds", "5"},
    {"oci.readiness",
     {"string", is_health_check},
     acts,
     secret,
     allowed,
     "Check that a replica must pass to get requests, in the form of oci.healthcheck. A failure "
     "restarts nothing"},
    {"oci.uid",
     {"integer", is_container_id},
     start,
     harmless,
     allowed,
     "User that the container's program runs as"},
    {"raw.idmap", parsed_by_api, acts, harmless, guarded,
     "Mapping of host user and group IDs to IDs on the instance's disks: both 1000 1000"},
    {"raw.lxc", values::any, start, secret, guarded, "Lines for liblxc's configuration"},
    {"raw.qemu",
     {"string", text_rules::is_line},
     start,
     secret,
     guarded,
     "Further arguments for QEMU"},
    {"raw.qemu.conf", values::any, start, secret, guarded, "Overrides of QEMU's configuration"},
    {"raw.qemu.qmp.early", values::any, start, secret, guarded,
     "JSON list of QMP commands that run before disks and NICs are added"},
    {"raw.qemu.qmp.post-start", values::any, start, secret, guarded,
     "JSON list of QMP commands that run after the guest starts"},
    {"raw.qemu.qmp.pre-start", values::any, start, secret, guarded,
     "JSON list of QMP commands that run just before the guest starts"},
    {"raw.qemu.scriptlet", values::any, start, secret, guarded, "Starlark hook for VM starts"},
    {"raw.", values::any, refused, secret, guarded, "Raw configuration for the instance's runtime"},
    {"rootfs.full_copy", values::flag, acts, harmless, allowed,
     "Whether a container gets its own copy of all files of its image when it is created or "
     "rebuilt. A change has no effect until the next rebuild",
     "false"},
    {"security.agent.metrics", values::flag, acts, harmless, allowed,
     "Whether the state of a virtual machine is requested from its agent", "true"},
    {"security.bpffs.delegate_attachs", values::any, start, harmless, guarded,
     "BPF attach types that the container's tokens allow: cgroup_device, or any"},
    {"security.bpffs.delegate_cmds", values::any, start, harmless, guarded,
     "BPF commands that the container's tokens allow: map_create,prog_load, or any"},
    {"security.bpffs.delegate_maps", values::any, start, harmless, guarded,
     "BPF map types that the container's tokens allow: hash,array, or any"},
    {"security.bpffs.delegate_progs", values::any, start, harmless, guarded,
     "BPF program types that the container's tokens allow: socket_filter, or any"},
    {"security.bpffs.path", values::any, start, harmless, guarded,
     "Mount point of the BPF file system", "/sys/fs/bpf"},
    {"security.csm", values::flag, start, harmless, allowed,
     "Whether a virtual machine has a BIOS in place of UEFI", "false"},
    {"security.guestapi", values::flag, start, harmless, allowed,
     "Whether the guest API is available in the instance at /dev/incus/sock", "true"},
    {"security.guestapi.images", values::flag, acts, harmless, guarded,
     "Whether the guest API serves the public and cached images of the container's project",
     "false"},
    {"security.idmap.base", values::count, start, harmless, guarded,
     "First host ID of the ID map; containers with the same base share their IDs"},
    {"security.idmap.isolated", values::flag, start, harmless, guarded,
     "Whether the container has an ID map that no other container shares", "false"},
    {"security.idmap.size",
     {"integer", is_positive},
     start,
     harmless,
     guarded,
     "Size of the container's isolated ID map",
     "65536"},
    {"security.iommu", values::flag, start, harmless, allowed,
     "Whether a virtual machine has a virtual IOMMU", "false"},
    {"security.nesting", values::flag, start, harmless, guarded,
     "Whether containers may run inside a container. In a virtual machine, an explicit false "
     "disables nested virtualization",
     "false"},
    {"security.privileged", values::flag, start, harmless, guarded,
     "Whether the container is privileged: its root is root on the host", "false"},
    {"security.protection.delete", values::flag, acts, harmless, allowed,
     "Whether the instance is protected from deletion", "false"},
    {"security.protection.shift", values::flag, acts, harmless, allowed,
     "Forbids changing the owners of the container's files on disk. This always holds, because "
     "muster uses idmapped mounts",
     "false"},
    {"security.protection.start", values::flag, acts, harmless, allowed,
     "Whether a stopped instance cannot be started. A running instance still restarts, moves and "
     "fails over",
     "false"},
    {"security.secureboot", values::flag, start, harmless, allowed,
     "Whether UEFI Secure Boot is enforced in a virtual machine", "true"},
    {"security.syscalls.allow", values::any, start, harmless, guarded,
     "The only system calls that are allowed, one on each line; excludes the deny keys"},
    {"security.syscalls.blacklist", values::any, start, harmless, guarded,
     "Former name of security.syscalls.deny"},
    {"security.syscalls.blacklist_compat", values::flag, start, harmless, guarded,
     "Former name of security.syscalls.deny_compat"},
    {"security.syscalls.blacklist_default", values::flag, start, harmless, guarded,
     "Former name of security.syscalls.deny_default"},
    {"security.syscalls.deny", values::any, start, harmless, guarded,
     "System calls that are denied, one on each line with an optional action: mkdir errno 1"},
    {"security.syscalls.deny_compat", values::flag, start, harmless, guarded,
     "Whether the compatibility calls of x86-64's x32 ABI are denied", "false"},
    {"security.syscalls.deny_default", values::flag, start, harmless, guarded,
     "Whether liblxc's default list of dangerous system calls is denied", "true"},
    {"security.syscalls.intercept.bpf", values::flag, start, harmless, guarded,
     "Whether bpf(2) is intercepted, for security.syscalls.intercept.bpf.devices", "false"},
    {"security.syscalls.intercept.bpf.devices", values::flag, start, harmless, guarded,
     "Whether root in the container can load programs for the device cgroup", "false"},
    {"security.syscalls.intercept.mknod", values::flag, start, harmless, guarded,
     "Whether root in the container can create harmless device files, such as /dev/null", "false"},
    {"security.syscalls.intercept.mount", values::flag, start, harmless, guarded,
     "Whether mount(2) is intercepted, for security.syscalls.intercept.mount.*", "false"},
    {"security.syscalls.intercept.mount.allowed", values::any, acts, harmless, guarded,
     "File systems that root in the container can mount; only for trusted containers"},
    {"security.syscalls.intercept.mount.fuse", values::any, acts, harmless, guarded,
     "File systems that a FUSE program in the container mounts: ext4=fuse2fs"},
    {"security.syscalls.intercept.mount.shift", values::flag, acts, harmless, guarded,
     "Whether the owners on allowed file systems are mapped into the container", "false"},
    {"security.syscalls.intercept.sched_setscheduler", values::flag, start, harmless, guarded,
     "Whether root in the container can choose real-time scheduling", "false"},
    {"security.syscalls.intercept.setxattr", values::flag, start, harmless, guarded,
     "Whether root in the container can set trusted.overlay.opaque", "false"},
    {"security.syscalls.intercept.sysinfo", values::flag, start, harmless, guarded,
     "Whether sysinfo(2) reports the container's memory, processes and uptime", "false"},
    {"security.syscalls.whitelist", values::any, start, harmless, guarded,
     "Former name of security.syscalls.allow"},
    {"security.syscalls.", values::any, refused, harmless, guarded,
     "Interception of mount and bpf"},
    {"smbios11.", values::any, start, secret, allowed,
     "SMBIOS OEM strings of a virtual machine; with its credentials at most 255 strings and 48 "
     "KiB"},
    snapshots_expiry,
    snapshots_expiry_manual,
    snapshots_pattern_key(parsed_by_api),
    {"snapshots.schedule", parsed_by_api, acts, harmless, allowed,
     "When snapshots are taken: as in crontab(5), @daily and the like, or @startup"},
    {"snapshots.schedule.stopped", values::flag, acts, harmless, allowed,
     "Whether scheduled snapshots are also taken while the instance is stopped", "false"},
    {"systemd.credential-binary.", values::any, acts, secret, allowed,
     "Credentials for systemd in the instance, in Base64"},
    {"systemd.credential.", values::any, acts, secret, allowed,
     "Credentials for systemd in the instance; a virtual machine gets them at its next start"},
    {"user.placement.group", values::any, acts, secret, allowed,
     "Name of a group: instances of a project in the same group are spread or kept together"},
    {"user.placement.over",
     {"string", is_place},
     acts,
     harmless,
     allowed,
     "What the group is spread over, or kept on: member, or domain (failure domain)",
     "member"},
    {"user.placement.policy",
     {"string", is_placement_policy},
     acts,
     harmless,
     allowed,
     "spread, or compact: kept together",
     "spread"},
    {"user.placement.rigor",
     {"string", is_rigor},
     acts,
     harmless,
     allowed,
     "strict: an instance that would break the rule is refused; permissive: it is created",
     "permissive"},
    {"user.", values::any, acts, secret, allowed, "Free-form user keys"},
    {"volatile.", values::any, acts, secret, allowed, "Internal state recorded by the server"}};

}  // namespace instance_rows
}  // namespace

std::span<const config_key> instance_key_table() { return instance_rows::instance_table; }

}  // namespace muster
