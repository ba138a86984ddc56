#include "http/config/instance_keys.hpp"

#include "actors/instances/ids/shared_ids.hpp"
#include "actors/instances/limits/limits_core.hpp"
#include "actors/instances/limits/lxc_lines.hpp"
#include "actors/instances/lxc/lxc_config.hpp"
#include "actors/instances/trees/schedule.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/ip_text.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <set>

namespace muster::http {

namespace {

constexpr std::uint64_t cpus_max = 4096;
constexpr std::uint64_t some_memory = 1ULL << 40;  // any: what a percentage is of

bool is_cpus(std::string_view v) {
  return units::cpu_set(v) || units::number(v, cpus_max).value_or(0) != 0;
}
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
  return units::bytes_or_percent(v, some_memory).value_or(0) >= instances::memory_bytes_min;
}
bool is_positive(std::string_view v) { return units::number(v, 1ULL << 31).value_or(0) != 0; }
/// The kernel has no more ids for them.
bool is_process_count(std::string_view v) { return units::number(v, 1 << 22).value_or(0) != 0; }
bool is_idmap(std::string_view v) { return instances::read_shared_ids(v).ok(); }
bool is_shutdown(std::string_view v) {
  return values::is_one_of(v, {"stop", "stateful-stop", "force-stop"});
}
bool is_enforcement(std::string_view v) { return values::is_one_of(v, {"hard", "soft"}); }
bool is_swap(std::string_view v) { return values::is_flag(v) || values::is_size(v); }
/// "50%", or "25ms/100ms".
bool is_allowance(std::string_view v) {
  if (v.ends_with('%')) return units::number(v.substr(0, v.size() - 1), 100).value_or(0) != 0;
  const auto slash = v.find('/');
  if (slash == std::string_view::npos) return false;
  constexpr std::uint64_t period_ms_max = 1000;  // of the kernel
  for (const auto part : {v.substr(0, slash), v.substr(slash + 1)})
    if (!part.ends_with("ms") ||
        units::number(part.substr(0, part.size() - 2), period_ms_max).value_or(0) == 0)
      return false;
  return true;
}
/// "unlimited", "N" or "SOFT:HARD": the second of them, or the only one. None: it is no such.
std::optional<std::uint64_t> hard_limit(std::string_view v) {
  const auto limit = [](std::string_view one) {
    return one == "unlimited" ? std::optional(UINT64_MAX) : units::number(one);
  };
  const auto colon = v.find(':');
  const auto soft = limit(v.substr(0, colon));
  const auto hard = colon == std::string_view::npos ? soft : limit(v.substr(colon + 1));
  return soft && hard && *soft <= *hard ? hard : std::nullopt;
}
bool is_kernel_limit(std::string_view v) { return hard_limit(v).has_value(); }
bool is_evacuation(std::string_view v) {
  return values::is_one_of(
      v, {"auto", "migrate", "live-migrate", "stop", "stateful-stop", "force-stop"});
}

bool is_together(std::string_view v) { return values::is_one_of(v, {"spread", "compact"}); }
bool is_place(std::string_view v) { return values::is_one_of(v, {"member", "domain"}); }
bool is_rigor(std::string_view v) { return values::is_one_of(v, {"strict", "permissive"}); }

bool is_replica_count(std::string_view v) { return units::number(v, 1000).has_value(); }
bool is_command(std::string_view v) {
  return !split_command(v).value_or(std::vector<std::string>{}).empty();
}
bool is_folder_inside(std::string_view v) { return v.starts_with('/'); }
bool is_id_inside(std::string_view v) { return units::number(v, UINT32_MAX - 1).has_value(); }
bool is_address_with_bits(std::string_view v) {
  const auto slash = v.find('/');
  return slash != std::string_view::npos && values::is_ipv4(v.substr(0, slash)) &&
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

using enum effect;
constexpr config_key instance_table[] = {
    {"application.image", values::any, acts,
     "Of a profile: alias or fingerprint of the image of its replicas"},
    {"application.replicas",
     {"integer", is_replica_count},
     acts,
     "Of a profile: how many instances of it the cluster keeps running"},
    {"boot.autorestart", values::flag, acts,
     "Whether it is started again when it ends by itself, up to ten times a minute. Application "
     "containers: after growing pauses; unset, if they have failed",
     "false"},
    {"boot.autostart",
     {"string", is_autostart},
     acts,
     "Whether it starts with the server; last-state: if it ran before",
     "last-state"},
    {"boot.autostart.delay", values::seconds, acts,
     "Seconds to wait after its start before the next instance starts", "0"},
    {"boot.autostart.priority", values::count, acts,
     "Order of the starts, highest first; instances without priority and delay start before all "
     "others"},
    {"boot.host_shutdown_action",
     {"string", is_shutdown},
     acts,
     "How it is stopped when the server shuts down: stop or force-stop",
     "stop"},
    {"boot.host_shutdown_timeout", values::seconds, acts,
     "Seconds it has to stop by itself when the server shuts down", "30"},
    {"boot.stop.priority", values::count, acts, "Order of the stops, highest first", "0"},
    {"cloud-init.", values::any, acts,
     "Data for cloud-init, if the templates of its image pass it on"},
    {"cluster.evacuate",
     {"string", is_evacuation},
     acts,
     "What an evacuation does with it: auto (it moves, if it can), migrate, stop or force-stop",
     "auto"},
    {"cluster.healing", replicas::healing, acts,
     "replica: if its member is lost, it goes on from its newest replica on another one. recreate: "
     "it is made anew from its image there, without the files that it has written"},
    {"cluster.rebalance",
     {"string", [](std::string_view v) { return v == "restart"; }},
     acts,
     "restart: rebalancing may stop it and start it on another member"},
    {"cluster.replicas", replicas::count, acts,
     "How many other members have a replica of its files, 0 to 5", "0"},
    {"cluster.replicas.interval", replicas::interval, acts, "How often they are brought up to date",
     "10s"},
    {"cluster.replicas.oldest",
     {"string", values::is_span},
     acts,
     "It does not go on by itself from a replica that lacks more than this",
     "2d"},
    {"environment.", values::any, start, "Environment variables of its processes"},
    {"image.", values::any, acts, "Properties of its image"},
    {"limits.cpu", {"string", is_cpus}, acts, "How many CPUs it may use, or which: 0-1,3"},
    {"limits.cpu.allowance",
     {"string", is_allowance},
     acts,
     "Share of CPU time (50%), or time in each period (25ms/100ms)",
     "100%"},
    {"limits.cpu.nodes",
     {"string", is_nodes},
     acts,
     "NUMA nodes of its CPUs; balanced: the node that the fewest others use"},
    {"limits.cpu.priority", values::priority, acts, "Priority when CPU time is short, 0 to 10",
     "10"},
    {"limits.disk.priority", values::priority, acts, "Priority when disk time is short, 0 to 10",
     "5"},
    {"limits.hugepages.1GB", values::size, acts, "Limit of 1 GB huge pages"},
    {"limits.hugepages.1MB", values::size, acts, "Limit of 1 MB huge pages"},
    {"limits.hugepages.2MB", values::size, acts, "Limit of 2 MB huge pages"},
    {"limits.hugepages.64KB", values::size, acts, "Limit of 64 KB huge pages"},
    {"limits.kernel.",
     {"string", is_kernel_limit},
     start,
     "Limits of its processes, by their names in setrlimit(2): limits.kernel.nofile"},
    {"limits.memory",
     {"string", is_memory},
     acts,
     "Limit of its memory: 512MiB, or 10% of the server's"},
    {"limits.memory.enforce",
     {"string", is_enforcement},
     acts,
     "hard, or soft: it counts when the server is short of memory",
     "hard"},
    {"limits.memory.swap", {"string", is_swap}, acts, "Whether it may swap, or how much", "true"},
    {"limits.memory.swap.priority", values::priority, acts,
     "How late it is swapped out, 0 to 10: 10 is last", "10"},
    {"limits.processes", {"integer", is_process_count}, acts, "How many processes it may have"},
    {"linux.kernel_modules",
     {"string", is_module_list},
     start,
     "Kernel modules to load before its start"},
    {"linux.sysctl.", values::any, start, "Values of sysctl in the container"},
    {"migration.incremental.memory", values::flag, none, "Whether its memory moves while it runs",
     "false"},
    {"migration.incremental.memory.goal", values::count, none,
     "Percent of memory in step before it stops", "70"},
    {"migration.incremental.memory.iterations", values::count, none, "Most rounds of that", "10"},
    {"migration.stateful", values::flag, start,
     "Whether a virtual machine goes on running while it moves to another member", "false"},
    {"nvidia.driver.capabilities", values::any, start, "What the driver offers in it",
     "compute,utility"},
    {"nvidia.require.cuda", values::any, start, "Version of CUDA it needs"},
    {"nvidia.require.driver", values::any, start, "Version of the driver it needs"},
    {"nvidia.runtime", values::flag, start,
     "Whether NVIDIA's driver and all its cards are shown in it, by nvidia-container-cli", "false"},
    {"oci.address",
     {"string", is_address_with_bits},
     start,
     "Address of an application container on a network that is not the cluster's: 192.0.2.7/24"},
    {"oci.cwd", {"string", is_folder_inside}, start, "Folder that its program begins in"},
    {"oci.dns.domain", {"string", are_domains}, start, "Its own domain"},
    {"oci.dns.nameservers",
     {"string", are_name_servers},
     start,
     "Its name servers; unset: those of its network"},
    {"oci.dns.search",
     {"string", are_domains},
     start,
     "Domains in which it looks for names; unset: those of its network"},
    {"oci.entrypoint",
     {"string", is_command},
     start,
     "Its program with arguments, quoted as in a shell"},
    {"oci.gateway", values::ipv4, start, "Gateway of oci.address"},
    {"oci.gid", {"integer", is_id_inside}, start, "Group that its program runs as"},
    {"oci.healthcheck",
     {"string", is_health_check},
     acts,
     "What says whether it is well: tcp:PORT, http:PORT/PATH, a command, or none"},
    {"oci.healthcheck.interval", values::seconds, acts, "Seconds between two checks", "10"},
    {"oci.healthcheck.retries", values::count, acts,
     "Checks that fail one after the other until it is unhealthy", "3"},
    {"oci.healthcheck.start", values::seconds, acts,
     "Seconds after its start in which they may fail", "60"},
    {"oci.healthcheck.timeout", values::seconds, acts, "Seconds that one may take", "5"},
    {"oci.uid", {"integer", is_id_inside}, start, "User that its program runs as"},
    {"raw.idmap",
     {"string", is_idmap},
     acts,
     "Users and groups of the server, and who they are in its disks: both 1000 1000"},
    {"raw.lxc", values::any, start, "Lines for liblxc's configuration"},
    {"raw.qemu", {"string", text_rules::is_line}, start, "Further arguments for QEMU"},
    {"raw.", values::any, refused, "Configuration of what runs the instance"},
    {"security.csm", values::flag, start, "Whether a virtual machine has a BIOS in place of UEFI",
     "false"},
    {"security.guestapi", values::flag, start,
     "Whether programs in it can ask about it at /dev/incus/sock", "true"},
    {"security.guestapi.images", values::flag, none, "Whether the guest API shows images", "false"},
    {"security.idmap.base", values::count, start,
     "First of its own user ids on the server; unset: chosen"},
    {"security.idmap.isolated", values::flag, start,
     "Whether it has user ids that no other container has", "false"},
    {"security.idmap.size",
     {"integer", is_positive},
     start,
     "How many user ids of its own it has",
     "65536"},
    {"security.nesting", values::flag, start, "Whether containers may run in it", "false"},
    {"security.privileged", values::flag, start, "Whether root in it is root of the server",
     "false"},
    {"security.protection.delete", values::flag, acts, "Whether it is protected from deletion",
     "false"},
    {"security.protection.shift", values::flag, none,
     "Whether ids of its files are kept as they are", "false"},
    {"security.secureboot", values::flag, start,
     "Whether UEFI of a virtual machine starts only what is signed", "true"},
    {"security.syscalls.deny_default", values::flag, start,
     "Whether system calls that liblxc thinks dangerous are denied", "true"},
    {"security.syscalls.", values::any, refused, "Which system calls it may make"},
    snapshots_expiry,
    snapshots_expiry_manual,
    snapshots_pattern,
    {"snapshots.schedule",
     {"string", instances::is_schedule},
     acts,
     "When snapshots are taken: as in crontab(5), @daily and the like, or @startup"},
    {"snapshots.schedule.stopped", values::flag, acts,
     "Whether scheduled snapshots are also taken while it is stopped", "false"},
    {"user.placement.group", values::any, acts,
     "Name of a group: instances of a project in the same group are spread or kept together"},
    {"user.placement.over",
     {"string", is_place},
     acts,
     "What the group is spread over, or kept on: member, or domain (failure domain)",
     "member"},
    {"user.placement.policy",
     {"string", is_together},
     acts,
     "spread, or compact: kept together",
     "spread"},
    {"user.placement.rigor",
     {"string", is_rigor},
     acts,
     "strict: an instance that would break the rule is refused; permissive: it is created",
     "permissive"},
    {"user.", values::any, acts, "Free for users"},
    {"volatile.", values::any, acts, "Notes of the server"}};

}  // namespace

const std::vector<config_key>& instance_keys() {
  static const std::vector<config_key> all(std::begin(instance_table), std::end(instance_table));
  return all;
}

namespace {

/// What the table cannot say: names behind a prefix, and lines.
status check_lxc_key(const std::string& key, const std::string& value) {
  const auto is_bad = [&](std::string_view prefix, bool (*is_good)(std::string_view)) {
    return key.starts_with(prefix) && !is_good(std::string_view(key).substr(prefix.size()));
  };
  if (is_bad("limits.kernel.", instances::is_process_limit))
    return fail(errc::bad_request, "Unknown limit of processes: " + key);
  if (key == "limits.kernel.nofile") {
    const auto most = storage::read_file("/proc/sys/fs/nr_open");
    const auto files = most ? units::number(most->substr(0, most->find('\n'))) : std::nullopt;
    if (files && hard_limit(value).value_or(0) > *files)
      return fail(errc::bad_request, "The kernel gives nobody more than " + std::to_string(*files) +
                                         " files: " + key + " cannot be " + value);
  }
  if (is_bad("linux.sysctl.", instances::is_own_sysctl))
    return fail(errc::bad_request, key + " is the server's, no container has its own");
  if (key.starts_with("linux.sysctl.") && !key.starts_with("linux.sysctl.net.") &&
      !instances::is_plain_sysctl(key, value))
    return bad_value(key, value);
  if (key != "raw.lxc") return ok();
  const auto lines = instances::raw_lines(value);
  if (!lines) return lines.error();
  for (const auto& [name, to] : *lines)
    if (!instances::is_taken_by_lxc(name, to))
      return fail(errc::bad_request,
                  "Failed to set LXC config: " + name + "=" + to + ": liblxc takes no such line");
  return ok();
}

}  // namespace

status check_instance_config(const string_map& config) {
  if (auto good = text_rules::check_config(config); !good) return good;
  for (const auto& [key, value] : config) {
    const auto* known = find_key(instance_keys(), key);
    if (!known) return fail(errc::bad_request, "Unknown configuration key: " + key);
    if (value.empty()) continue;
    if (known->does == effect::refused && units::flag(value).value_or(true)) return not_yet(key);
    if (known->does == effect::refused) continue;  // who wants none of it has none
    if (!known->takes.is_valid(value)) return bad_value(key, value);
    if (auto good = check_lxc_key(key, value); !good) return good;
  }
  return ok();
}

status check_keys_of_kind(const string_map& config, bool of_machine) {
  constexpr std::array of_containers{"limits.hugepages.",
                                     "limits.kernel.",
                                     "limits.memory.",
                                     "limits.processes",
                                     "linux.",
                                     "nvidia.",
                                     "raw.idmap",
                                     "raw.lxc",
                                     "security.guestapi",
                                     "security.idmap.",
                                     "security.nesting",
                                     "security.privileged",
                                     "security.syscalls.",
                                     "oci."};
  constexpr std::array of_machines{"raw.qemu", "security.csm", "security.secureboot"};
  for (const auto& [key, value] : config) {
    const auto is_it = [&name = key](const char* start) { return name.starts_with(start); };
    if (!value.empty() && key.starts_with("application."))
      return fail(errc::bad_request,
                  key + " is a key of profiles: incus profile set PROFILE " + key + "=...");
    if (value.empty() ||
        (key.starts_with("security.") && of_machine && units::flag(value) == false))
      continue;
    if (of_machine ? std::any_of(of_containers.begin(), of_containers.end(), is_it)
                   : std::any_of(of_machines.begin(), of_machines.end(), is_it))
      return fail(
          errc::bad_request,
          key + " is a key of " + (of_machine ? "containers" : "virtual machines") + " only");
  }
  return ok();
}

std::vector<std::string> keys_that_wait(const string_map& before, const string_map& after) {
  std::set<std::string> all;
  const auto add = [&](const string_map& from, const string_map& to) {
    for (const auto& [key, value] : from)
      if (const auto* known = find_key(instance_keys(), key);
          known && known->does == effect::start && value_in(to, key) != value)
        all.insert(key);
  };
  add(before, after);
  add(after, before);
  return {all.begin(), all.end()};
}

}  // namespace muster::http
