#include "http/config/instance_keys.hpp"

#include "actors/host/limits/credentials.hpp"
#include "actors/host/limits/limit_text.hpp"
#include "actors/host/limits/limits_core.hpp"
#include "actors/host/limits/lxc_lines.hpp"
#include "actors/host/limits/syscall_policy.hpp"
#include "actors/host/process/box_client.hpp"
#include "actors/host/qemu/confined_requests.hpp"
#include "actors/host/qemu/hardware.hpp"
#include "actors/host/qemu/startup_commands.hpp"
#include "http/extensions/extensions.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/keys/instance_key_table.hpp"
#include "schemas/keys/shared_ids.hpp"
#include "schemas/replica_policy.hpp"
#include "storage/identity.hpp"
#include "storage/instances/schedule.hpp"

#include <algorithm>
#include <set>

namespace muster::http {

const std::vector<config_key>& instance_keys() {
  static const auto all = [] {
    const auto rows = instance_key_table();
    std::vector<config_key> keys(rows.begin(), rows.end());
    for (auto& key : keys) {
      if (key.name == "raw.idmap")
        key.takes.is_valid = [](std::string_view v) { return instances::read_shared_ids(v).ok(); };
      if (key.name == "snapshots.pattern") key.takes.is_valid = values::is_snapshot_pattern;
      if (key.name == "snapshots.schedule") key.takes.is_valid = instances::is_schedule;
    }
    return keys;
  }();
  return all;
}

namespace {

/// What the table cannot say: names behind a prefix, and lines.
status check_lxc_key(const std::string& key, const std::string& value) {
  const auto is_bad = [&](std::string_view prefix, bool (*is_good)(std::string_view)) {
    return key.starts_with(prefix) && !is_good(std::string_view(key).substr(prefix.size()));
  };
  if (is_bad("limits.kernel.", instances::is_process_limit))
    return fail(errc::bad_request, "Unknown process resource limit: " + key);
  if (key == "limits.kernel.nofile") {
    const auto most = storage::read_file("/proc/sys/fs/nr_open");
    const auto files = most ? units::number(most->substr(0, most->find('\n'))) : std::nullopt;
    if (files && hard_process_limit(value).value_or(0) > *files)
      return fail(errc::bad_request, "The kernel allows no process more than " +
                                         std::to_string(*files) + " open files: " + key +
                                         " cannot be " + value);
  }
  if (is_bad("linux.sysctl.", instances::is_own_sysctl))
    return fail(errc::bad_request,
                key + " applies to the whole host, and cannot be set for a container");
  if (key.starts_with("linux.sysctl.") && !key.starts_with("linux.sysctl.net.") &&
      !instances::is_plain_sysctl(key, value))
    return bad_value(key, value);
  if (key != "raw.lxc") return ok();
  const auto lines = instances::raw_lines(value);
  if (!lines) return lines.error();
  if (lines->empty()) return ok();
  const auto accepted = box::run(box::check_lxc_config{*lines}, std::chrono::seconds(10));
  if (accepted || accepted.error().code != errc::refused) return accepted;
  return fail(errc::bad_request, accepted.error().detail);
}

}  // namespace

bool may_set_raw_lxc(std::string_view json) {
  return json.find("raw.lxc") != std::string_view::npos ||
         json.find("\\u") != std::string_view::npos;
}

status check_instance_config(const string_map& config) {
  if (auto good = text_rules::check_config(config); !good) return good;
  if (const auto files = configured_files_of(config); !files) return files.error();
  for (const auto& [key, value] : config) {
    const auto* known = find_key(instance_keys(), key);
    if (!known)
      return fail(errc::bad_request,
                  explain_unsupported("instance", key, "Unknown configuration key: " + key));
    if (value.empty()) continue;
    if (known->does == effect::refused && units::flag(value).value_or(true))
      return fail(not_yet(key).code, explain_unsupported("instance", key, not_yet(key).detail));
    if (known->does == effect::refused) continue;  // who wants none of it has none
    if (!known->takes.is_valid(value)) return bad_value(key, value);
    if (auto good = check_lxc_key(key, value); !good) return good;
    if (!key.starts_with("raw.qemu.qmp.")) continue;
    if (const auto commands = instances::vms::startup_commands_of(config, key); !commands)
      return commands.error();
  }
  if (auto good = instances::vms::check_confined_keys(config); !good) return good;
  if (const auto credentials = instances::credentials_of(config); !credentials)
    return credentials.error();
  if (std::ranges::none_of(
          config, [](const auto& item) { return item.first.starts_with("security.syscalls."); }))
    return ok();
  const auto policy = instances::syscall_policy_of(config, {});
  return policy ? ok() : status(policy.error());
}

status check_known_to_earlier_releases(const string_map& config) {
  constexpr std::uint64_t earlier_interval_ms_min = 5000;
  if (const auto ms = replica_interval_ms(value_in(config, "cluster.replicas.interval"));
      ms && *ms < earlier_interval_ms_min)
    return fail(errc::unavailable,
                "Members of an earlier version would ignore a cluster.replicas.interval below 5 "
                "seconds: upgrade them first");
  constexpr std::array unknown{"agent.",
                               "limits.memory.hotplug",
                               "limits.memory.oom_priority",
                               "raw.qemu.",
                               "initial.",
                               "security.agent.",
                               "security.iommu",
                               "security.protection.start",
                               "security.bpffs.",
                               "smbios11.",
                               "systemd."};
  for (const auto& [key, value] : config) {
    const bool is_filter = key.starts_with("security.syscalls.") &&
                           !key.ends_with(".deny_default") && units::flag(value) != false;
    const bool is_topology =
        key == "limits.cpu" && !instances::limit_text::parse_vm_limits(config).topology.empty();
    if (!value.empty() &&
        (is_filter || is_topology || (key == "boot.stop.priority" && value.starts_with('-')) ||
         std::ranges::any_of(
             unknown, [&name = key](const char* prefix) { return name.starts_with(prefix); })))
      return fail(errc::unavailable,
                  "Members of an earlier version would ignore " + key + ": upgrade them first");
  }
  return ok();
}

status check_keys_of_kind(const string_map& config, bool of_machine) {
  constexpr std::array of_containers{"limits.hugepages.",
                                     "limits.kernel.",
                                     "limits.memory.enforce",
                                     "limits.memory.swap",
                                     "limits.processes",
                                     "linux.",
                                     "nvidia.",
                                     "raw.idmap",
                                     "raw.lxc",
                                     "rootfs.",
                                     "security.guestapi.images",
                                     "security.idmap.",
                                     "security.bpffs.",

                                     "security.privileged",
                                     "security.syscalls.",
                                     "oci."};
  constexpr std::array of_machines{
      "agent.",    "limits.memory.hotplug", "security.agent.",     "security.iommu",
      "smbios11.", "backups.incremental",   "hardware.",           "limits.memory.hugepages",
      "raw.qemu",  "security.csm",          "security.secureboot", "initial."};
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
