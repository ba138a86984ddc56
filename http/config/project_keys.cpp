#include "http/config/project_keys.hpp"

#include "http/config/server_keys.hpp"
#include "storage/images/image_writer.hpp"

namespace muster::http {

namespace {

bool is_permission(std::string_view v) { return v == "allow" || v == "block"; }
bool is_device_rule(std::string_view v) { return is_permission(v) || v == "managed"; }
bool is_interception(std::string_view v) { return is_permission(v) || v == "full"; }
bool is_privilege(std::string_view v) {
  return v == "allow" || v == "isolated" || v == "unprivileged";
}

bool is_architecture(std::string_view v) {
  return checked_config({{"images.default_architecture", std::string(v)}}).ok();
}
bool is_rank(std::string_view v) { return v == "instances" || v == "resources"; }

using enum effect;
constexpr config_key project_table[] = {
    {"features.images", values::flag, acts, "Whether the project has images of its own"},
    {"features.networks", values::flag, acts,
     "Whether the project has networks, ACLs and address sets of its own", "false"},
    {"features.networks.zones", values::flag, acts,
     "Whether the project has network zones of its own", "false"},
    {"features.profiles", values::flag, acts, "Whether the project has profiles of its own"},
    {"features.storage.buckets", values::flag, none,
     "Whether the project has storage buckets of its own"},
    {"features.storage.volumes", values::flag, acts,
     "Whether the project has storage volumes of its own"},
    {"backups.compression_algorithm",
     {"string", storage::is_compression},
     acts,
     "Compression of backups"},
    {"cluster.healing", replicas::healing, acts,
     "What becomes of its instances when their member is lost, unless they say it themselves"},
    {"cluster.replicas", replicas::count, acts,
     "How many replicas its instances have, unless they say it themselves", "0"},
    {"cluster.replicas.interval", replicas::interval, acts,
     "How often these are brought up to date, unless the instances say it themselves", "10s"},
    {"cluster.replicas.oldest",
     {"string", values::is_span},
     acts,
     "The most that a replica may lack for healing, unless the instances say it themselves",
     "2d"},
    {"images.auto_update_cached", values::flag, acts, "Whether cached images are updated"},
    {"images.auto_update_interval", values::count, acts, "Hours between looks for newer images"},
    {"images.compression_algorithm",
     {"string", storage::is_compression},
     acts,
     "Compression of new images"},
    {"images.default_architecture",
     {"string", is_architecture},
     acts,
     "Architecture of images when none is named"},
    {"images.remote_cache_expiry", values::count, acts,
     "Days after which an unused cached image goes"},
    {"limits.containers", values::count, acts, "How many containers there may be"},
    {"limits.cpu", values::count, acts, "Sum of the CPUs of the instances"},
    {"limits.disk", values::size, acts, "Sum of the sizes of the root disks and volumes"},
    {"limits.disk.pool.", values::size, acts, "The same for one storage pool"},
    {"limits.instances", values::count, acts, "How many instances there may be"},
    {"limits.memory", values::size, acts, "Sum of the memory of the instances"},
    {"limits.networks", values::count, acts, "How many networks of its own there may be"},
    {"limits.processes", values::count, acts, "Sum of the processes of the instances"},
    {"limits.virtual-machines", values::count, acts, "How many virtual machines there may be"},
    {"restricted", values::flag, acts, "Whether the restricted.* keys apply", "false"},
    {"restricted.backups",
     {"string", is_permission},
     acts,
     "Backups of instances and volumes",
     "block"},
    {"restricted.cluster.groups", values::any, acts, "Groups whose members may be used"},
    {"restricted.cluster.target",
     {"string", is_permission},
     acts,
     "Whether clients with bounds may name a member",
     "block"},
    {"restricted.containers.interception",
     {"string", is_interception},
     none,
     "Interception of system calls",
     "block"},
    {"restricted.containers.lowlevel",
     {"string", is_permission},
     acts,
     "raw.lxc and other low-level keys",
     "block"},
    {"restricted.containers.nesting", {"string", is_permission}, acts, "security.nesting", "block"},
    {"restricted.containers.privilege",
     {"string", is_privilege},
     acts,
     "Privileged containers",
     "unprivileged"},
    {"restricted.devices.disk", {"string", is_device_rule}, acts, "Disk devices", "managed"},
    {"restricted.devices.disk.paths", values::any, acts,
     "Folders of the server that disk devices may show, if restricted.devices.disk is allow"},
    {"restricted.devices.gpu", {"string", is_permission}, none, "Devices of type gpu", "block"},
    {"restricted.devices.infiniband",
     {"string", is_permission},
     none,
     "Devices of type infiniband",
     "block"},
    {"restricted.devices.nic", {"string", is_device_rule}, acts, "Network devices", "managed"},
    {"restricted.devices.pci", {"string", is_permission}, none, "Devices of type pci", "block"},
    {"restricted.devices.proxy", {"string", is_permission}, acts, "Devices of type proxy", "block"},
    {"restricted.devices.unix-block",
     {"string", is_permission},
     acts,
     "Devices of type unix-block",
     "block"},
    {"restricted.devices.unix-char",
     {"string", is_permission},
     acts,
     "Devices of type unix-char",
     "block"},
    {"restricted.devices.unix-hotplug",
     {"string", is_permission},
     none,
     "Devices of type unix-hotplug",
     "block"},
    {"restricted.devices.usb", {"string", is_permission}, none, "Devices of type usb", "block"},
    {"restricted.idmap.gid", values::any, none, "Groups of the host that raw.idmap may name"},
    {"restricted.idmap.uid", values::any, none, "Users of the host that raw.idmap may name"},
    {"restricted.networks.access", values::any, acts, "Networks that may be used"},
    {"restricted.networks.subnets", values::any, acts,
     "Ranges outside that may lead to its networks: UPLINK:RANGE, with commas"},
    {"restricted.networks.uplinks", values::any, acts,
     "Any name: its own networks may have a way out"},
    {"restricted.networks.zones", values::any, acts, "Zones that may be used, and below which"},
    {"restricted.snapshots",
     {"string", is_permission},
     acts,
     "Snapshots of instances and volumes",
     "block"},
    {"restricted.virtual-machines.lowlevel",
     {"string", is_permission},
     acts,
     "Low-level keys of virtual machines",
     "block"},
    {"user.placement.rank",
     {"string", is_rank},
     acts,
     "Which member a new instance goes to: see the server's key of that name"},
    {"user.", values::any, acts, "Free for users"}};

}  // namespace

const std::vector<config_key>& project_keys() {
  static const std::vector<config_key> all(std::begin(project_table), std::end(project_table));
  return all;
}

status check_project_config(const string_map& config) {
  for (const auto& [key, value] : config) {
    const auto* at = find_key(project_keys(), key);
    if (!at) return fail(errc::bad_request, "Invalid project configuration key \"" + key + "\"");
    if (!value.empty() && !at->takes.is_valid(value))
      return fail(errc::bad_request, at->takes.is_valid == values::is_flag
                                         ? "Invalid value for a boolean \"" + value + "\""
                                         : "Invalid value \"" + value + "\" for \"" + key + "\"");
  }
  return ok();
}

}  // namespace muster::http
