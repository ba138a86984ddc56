#include "http/config/device_keys.hpp"

#include "actors/host/instance_devices/proxy_address.hpp"
#include "actors/host/limits/disk_bursts.hpp"
#include "actors/host/limits/rates.hpp"
#include "actors/host/volume_drivers/ceph/commands.hpp"
#include "actors/state/instance_references.hpp"
#include "http/config/nic_keys.hpp"
#include "http/config/passthrough_keys.hpp"
#include "http/extensions/extensions.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/disk_sources.hpp"
#include "schemas/keys/vm_device_models.hpp"
#include "schemas/net/address.hpp"
#include "schemas/passthrough.hpp"
#include "schemas/projects.hpp"

#include <algorithm>
#include <filesystem>
#include <set>
namespace muster::http {

namespace {

bool is_major(std::string_view v) { return units::number(v, (1 << 12) - 1).has_value(); }

bool is_minor(std::string_view v) { return units::number(v, (1 << 20) - 1).has_value(); }

/// Normalizes a path: "/mnt" for "/mnt/", "//mnt" and "/mnt/.".
std::string normalized_path(const std::string& path) {
  std::string place;
  for (const auto& part : std::filesystem::path(path).relative_path().lexically_normal())
    if (part != "." && !part.empty()) place += "/" + part.string();
  return place.empty() ? "/" : place;
}

bool is_bus(std::string_view v) {
  return find_model(vm_disk_models, v) != nullptr || v == "auto" || v == "virtiofs" || v == "9p";
}

bool is_cache(std::string_view v) {
  return values::is_one_of(v, {"none", "writeback", "unsafe", "metadata"});
}
bool is_wwn(std::string_view v) {
  if (v.starts_with("0x")) v.remove_prefix(2);
  return !v.empty() && v.size() <= 16 && v.find_first_not_of("0123456789abcdefABCDEF") == v.npos;
}
bool is_burst_length(std::string_view v) { return instances::burst_seconds(v).has_value(); }
bool is_disk_rate(std::string_view v) { return instances::disk_rate_of(v).has_value(); }

bool is_container_path(std::string_view v) {
  return v.starts_with('/') && v.size() <= 4096 && v.find("/../") == std::string_view::npos &&
         !v.ends_with("/..");
}

/// Validates a mount point. The leading slash is optional: the path is relative to the instance's
/// root.
bool is_mount_point(std::string_view v) {
  return !v.empty() &&
         is_container_path(v.starts_with('/') ? std::string(v) : "/" + std::string(v));
}

bool is_propagation(std::string_view v) {
  return values::is_one_of(v, {"private", "shared", "slave", "unbindable", "rprivate", "rshared",
                               "rslave", "runbindable"});
}

/// Validates a proxy device that has `nat=true`. The options are restricted because the firewall
/// changes only the destination of packets, not their contents.
status check_forward(const string_map& device) {
  using enum instances::proxy_address::kind;
  const auto from = instances::parse_proxy_address(value_in(device, "listen"));
  const auto to = instances::parse_proxy_address(value_in(device, "connect"));
  const auto bind = value_in(device, "bind");
  if (!bind.empty() && bind != "host")
    return fail(errc::bad_request, "Only host-bound proxies can use NAT");
  if (!from || !to || from->how == unix || from->how != to->how || from->is_v6() != to->is_v6())
    return fail(errc::bad_request,
                "With \"nat\" both addresses must have the same IP version and protocol");
  if (from->address == net::address::parse("::1") ||
      net::range::parse("127.0.0.0/8")->contains(*from->address))
    return fail(errc::bad_request, "Cannot listen on address \"" + from->host +
                                       "\" in nat mode: use another address of the server");
  for (const int port : {53, 67, 547})
    if (from->address == net::address{from->address->family} &&
        std::ranges::count(from->ports, port) != 0)
      return fail(errc::bad_request,
                  "Managed bridges need port " + std::to_string(port) +
                      " for DNS or DHCP: listen on a specific address of the server");
  if (units::is_true(value_in(device, "proxy_protocol")))
    return fail(errc::bad_request, "The PROXY header can't be sent when the NAT mode is enabled");
  return ok();
}

/// Returns why a disk cannot have its `raw.mount.options`; empty if it can.
std::string mount_options_obstacle(const string_map& device) {
  const auto options = units::list(value_in(device, "raw.mount.options"));
  const auto source = value_in(device, "source");
  const bool is_volume = !value_in(device, "pool").empty();
  if (options.empty() || (!is_volume && source.starts_with("/dev/"))) return {};
  const bool is_bind_mount =
      is_volume ? !source.empty() && source.find('/') == source.npos : source.starts_with('/');
  if (!is_bind_mount || value_in(device, "path").empty())
    return "raw.mount.options needs a path, and as the source a path of the server or a whole "
           "custom volume";
  for (const auto& option : options)
    if (!values::is_one_of(option,
                           {"ro", "rw", "noexec", "nosuid", "nodev", "noatime", "nodiratime"}))
      return "the mount option " + in_quotes(option) +
             " needs a block device as the source. A directory accepts ro, rw, noexec, nosuid, "
             "nodev, noatime and nodiratime";
  return {};
}

std::string disk_source_obstacle(const string_map& device) {
  const auto source = value_in(device, "source");
  if (units::is_true(value_in(device, "initial.copy")) &&
      (source.empty() || value_in(device, "pool").empty() || value_in(device, "path").empty()))
    return "initial.copy needs a custom volume as the source, and a path";
  if (!is_ceph_disk(device))
    return (value_in(device, "ceph.cluster_name") + value_in(device, "ceph.user_name")).empty()
               ? ""
               : "ceph.cluster_name and ceph.user_name need a source that begins with ceph: or "
                 "cephfs:";
  const auto name = source.substr(source.find(':') + 1);
  const auto slash = name.find('/');
  if (slash == std::string::npos || !ceph::is_ceph_name(name.substr(0, slash)) ||
      (source.starts_with("ceph:") && !ceph::is_ceph_name(name.substr(slash + 1))))
    return "the source must have the form ceph:POOL/IMAGE or cephfs:FILESYSTEM/PATH";
  return value_in(device, "path").empty() ? "a Ceph source needs a path in a container. For a "
                                            "virtual machine, use a volume of a ceph pool"
                                          : "";
}

/// Returns why the I/O settings of a disk do not fit together; empty if they do.
std::string disk_io_conflict(const string_map& device) {
  const bool is_directory = value_in(device, "path").size() > 1;
  const auto bus = value_in(device, "io.bus");
  if (!value_in(device, "wwn").empty() &&
      (is_directory || !values::is_one_of(bus, {"", "auto", "virtio-scsi"})))
    return "only a block disk with io.bus=virtio-scsi can have a wwn";
  if (!is_directory && (bus == "9p" || value_in(device, "io.cache") == "metadata"))
    return "only a shared directory can have io.bus=9p or io.cache=metadata";
  return instances::burst_conflict(device);
}

status check_device(const std::string& name, const string_map& device) {
  const auto type = value_in(device, "type");
  const auto bad = [&](const std::string& why) {
    return fail(errc::bad_request,
                "Invalid devices: Device validation failed for \"" + name + "\": " + why);
  };
  if (type.empty()) return bad("Missing device type");
  const auto& all = device_keys();
  const auto of =
      std::find_if(all.begin(), all.end(), [&](const key_table& k) { return k.kind == type; });
  if (of == all.end())
    return bad(explain_unsupported(
        "type", type,
        "Unsupported device type \"" + type +
            "\": use disk, nic, proxy, gpu, pci, usb, tpm, unix-char, unix-block, unix-hotplug "
            "or none"));
  for (const auto& [key, value] : device) {
    if (key == "type" || key.starts_with("user.") || value.empty()) continue;
    const auto* known = find_key(of->keys, key);
    if (!known) return bad(explain_unsupported(type, key, "Invalid device option \"" + key + "\""));
    if (!known->takes.is_valid(value)) return bad(bad_value(key, value).detail);
  }
  if (type == "proxy")
    if (auto good = instances::check_proxy(value_in(device, "listen"), value_in(device, "connect"));
        !good)
      return bad(good.error().detail);
  if (type == "proxy" && units::is_true(value_in(device, "nat")))
    if (auto good = check_forward(device); !good) return bad(good.error().detail);
  const auto path = value_in(device, "path");
  const auto source = value_in(device, "source");
  if (const auto why = missing_selector(device); !why.empty()) return bad(why);
  if (type.starts_with("unix-") && !is_passthrough(device) && path.empty() && source.empty())
    return bad("Unix device entry is missing the required \"source\" or \"path\" property");
  const bool is_of_host = value_in(device, "pool").empty() && source.starts_with('/');
  if (const auto why = mount_options_obstacle(device); !why.empty()) return bad(why);
  if (const auto why = disk_source_obstacle(device); !why.empty()) return bad(why);
  const bool is_memory =
      value_in(device, "pool").empty() && (source == "tmpfs:" || source == "tmpfs-overlay:");
  const bool is_made = path.empty() ? source == "cloud-init:config" || source == "agent:config"
                                    : is_memory || is_ceph_disk(device);
  if (type == "disk" &&
      ((path + source).empty() || (value_in(device, "pool").empty() && !is_of_host && !is_made)))
    return bad("Root disk entry must have a \"pool\" and \"path\" set to \"/\"");
  if (const auto why = type == "disk" ? disk_io_conflict(device) : ""; !why.empty())
    return bad(why);
  if (path == "/" && units::flag(value_in(device, "attached")) == false)
    return bad("the root disk cannot be detached");
  if (type == "disk" && normalized_path(path) == "/dev")
    return bad("a disk cannot be mounted at /dev, which holds the instance's own devices");
  if (type == "disk" && path != "/" && !is_memory && !value_in(device, "size").empty())
    return bad("Only the root disk may have a size quota");
  if (type == "disk" && (path == "/") != source.empty())
    return bad(
        "a disk must either be the root disk, with \"path\" set to \"/\", or have a \"source\": "
        "the name of a custom volume of its pool, or without a pool a path on the server");
  if (type == "nic")
    if (auto good = check_nic(device); !good) return bad(good.error().detail);
  return ok();
}

using namespace key_columns;
constexpr decltype(config_key::takes) burst_rate{"string", is_disk_rate};
constexpr decltype(config_key::takes) burst_length{"string", is_burst_length};

constexpr config_key disk_table[] = {
    {"attached", values::flag, acts, harmless, allowed,
     "Whether the instance has the disk; false ejects the disk, and keeps the device", "true"},
    {"boot.priority", values::count, start, harmless, allowed,
     "Order in which virtual machines boot from disks, highest first"},
    {"ceph.cluster_name",
     {"string", ceph::is_ceph_name},
     acts,
     harmless,
     allowed,
     "Ceph cluster of a source ceph:POOL/IMAGE or cephfs:FILESYSTEM/PATH, which restricted "
     "projects cannot use",
     "ceph"},
    {"ceph.user_name",
     {"string", ceph::is_ceph_name},
     acts,
     harmless,
     allowed,
     "Ceph user for a ceph: or cephfs: source",
     "admin"},
    {"dependent", values::flag, acts, harmless, allowed,
     "Whether the volume is snapshotted, copied, exported and deleted with the instance", "false"},
    {"initial.copy", values::flag, start, harmless, allowed,
     "Whether an empty volume gets the container's files at the path when it is first used",
     "false"},
    {"initial.gid", values::count, acts, harmless, allowed,
     "Group of directories that are created for the disk", "0"},
    {"initial.mode", values::mode, acts, harmless, allowed,
     "Mode of directories that are created for the disk", "0711"},
    {"initial.uid", values::count, acts, harmless, allowed,
     "Owner of directories that are created for the disk, such as a missing source "
     "VOLUME/DIRECTORY",
     "0"},
    {"initial.user.", values::any, acts, secret, allowed,
     "User keys that are set on the root volume of a new instance"},
    {"initial.", values::any, acts, secret, allowed,
     "Driver keys for the root volume of a new instance: initial.zfs.blocksize"},
    {"io.bus",
     {"string", is_bus},
     start,
     harmless,
     allowed,
     "Bus of the disk in virtual machines: virtio-scsi, virtio-blk, nvme, sata, usb, lsi, megasas, "
     "mptsas or pvscsi; virtiofs or 9p for a directory. With emulated hardware.devices, the "
     "default is "
     "sata",
     "virtio-scsi"},
    {"io.cache",
     {"string", is_cache},
     start,
     harmless,
     allowed,
     "Host caching mode for virtual machines: none, writeback or unsafe; for a directory none, "
     "metadata or unsafe",
     "writeback"},
    {"limits.max",
     {"string", is_disk_rate},
     acts,
     harmless,
     allowed,
     "Rate limit of reads and of writes"},
    {"limits.max.burst", burst_rate, acts, harmless, allowed,
     "Rate that reads and writes of a virtual machine may reach in a burst"},
    {"limits.max.burst.length", burst_length, acts, harmless, allowed,
     "Duration of a burst of reads and writes", "1s"},
    {"limits.read",
     {"string", is_disk_rate},
     acts,
     harmless,
     allowed,
     "Rate limit of reads: 30MB, 500iops, or both with a comma"},
    {"limits.read.burst", burst_rate, acts, harmless, allowed,
     "Rate that reads of a virtual machine may reach in a burst"},
    {"limits.read.burst.length", burst_length, acts, harmless, allowed,
     "Duration of a burst of reads", "1s"},
    {"limits.write", {"string", is_disk_rate}, acts, harmless, allowed, "Rate limit of writes"},
    {"limits.write.burst", burst_rate, acts, harmless, allowed,
     "Rate that writes of a virtual machine may reach in a burst"},
    {"limits.write.burst.length", burst_length, acts, harmless, allowed,
     "Duration of a burst of writes", "1s"},
    {"path",
     {"string", is_mount_point},
     acts,
     harmless,
     allowed,
     "Mount point in the instance: / for the root disk; other block disks of virtual machines have "
     "none"},
    {"pool", values::any, acts, harmless, allowed, "Storage pool that contains the volume"},
    {"propagation",
     {"string", is_propagation},
     acts,
     harmless,
     allowed,
     "Mount propagation between host and instance, as in mount(8): rslave"},
    {"raw.mount.options", values::any, acts, secret, guarded,
     "Options of mount(8) for the file system on a block device, or flags for a directory: "
     "noatime,noexec"},
    {"readonly", values::flag, acts, harmless, allowed, "Whether the disk is read-only", "false"},
    {"recursive", values::flag, acts, harmless, allowed,
     "Whether mounts below the source are included", "false"},
    {"required", values::flag, acts, harmless, allowed,
     "Whether the instance fails to start if the source is missing", "true"},
    {"shift", values::flag, acts, harmless, allowed,
     "Whether files have the same owners in the instance as on the server", "false"},
    {"size", values::size, acts, harmless, allowed,
     "Size limit, for the root disk and a tmpfs; the default for virtual machines is 10GiB"},
    {"size.state", values::size, acts, harmless, allowed,
     "Size limit of a virtual machine's saved memory, on the root disk"},
    {"source", values::any, acts, harmless, allowed,
     "Name of a custom volume of the pool, or VOLUME/DIRECTORY for a part of it; without a pool a "
     "path on the server, tmpfs: for memory, or tmpfs-overlay: for memory on top of the files at "
     "the path"},
    {"wwn",
     {"string", is_wwn},
     start,
     harmless,
     allowed,
     "World Wide Name of a virtio-scsi disk: 16 hexadecimal digits"}};

std::vector<config_key> disk_keys() { return {std::begin(disk_table), std::end(disk_table)}; }

/// Returns the keys of unix-char and unix-block devices, which pass a device file of the host to
/// the instance.
std::vector<config_key> node_keys() {
  using namespace key_columns;
  return {
      {"gid", values::count, acts, harmless, guarded, "Group of the file in the instance", "0"},
      {"major",
       {"integer", is_major},
       acts,
       harmless,
       guarded,
       "Major number of the device, if no source is named"},
      {"minor", {"integer", is_minor}, acts, harmless, guarded, "Minor number"},
      {"mode", values::mode, acts, harmless, guarded, "Mode of the file", "0660"},
      {"path",
       {"string", is_mount_point},
       acts,
       harmless,
       guarded,
       "Path of the device in the instance"},
      {"required", values::flag, acts, harmless, guarded,
       "Whether the instance fails to start if the device is missing", "true"},
      {"source",
       {"string", is_container_path},
       acts,
       harmless,
       guarded,
       "Path of the device on the host"},
      {"uid", values::count, acts, harmless, guarded, "Owner of the file in the instance", "0"}};
}

std::vector<config_key> block_node_keys() {
  auto all = node_keys();
  for (const char* name : {"limits.read", "limits.write"}) {
    all.push_back(*find_key(disk_table, name));
    all.back().in_restricted_projects = guarded;
  }
  return all;
}

}  // namespace

const std::vector<key_table>& device_keys() {
  using namespace key_columns;
  static const std::vector<key_table> all{
      {"devices", "disk", disk_keys()},
      {"devices", "nic", nic_keys()},
      {"devices",
       "proxy",
       {{"bind",
         {"string",
          [](std::string_view v) {
            return values::is_one_of(v, {"host", "instance", "guest", "container"});
          }},
         acts,
         harmless,
         guarded,
         "Side on which the proxy listens",
         "host"},
        {"connect", values::any, acts, harmless, guarded,
         "Address that the proxy connects to: tcp:127.0.0.1:80, udp:…, unix:/run/s"},
        {"gid", values::count, acts, harmless, guarded, "Group of the listening Unix socket", "0"},
        {"listen", values::any, acts, harmless, guarded,
         "Address that the proxy listens on: tcp:0.0.0.0:80-82,90"},
        {"mode", values::mode, acts, harmless, guarded, "Mode of the listening Unix socket",
         "0644"},
        {"nat", values::flag, acts, harmless, guarded,
         "Whether connections are forwarded by NAT rules instead of a proxy process", "false"},
        {"proxy_protocol", values::flag, acts, harmless, guarded,
         "Whether to send the PROXY protocol header, which identifies the client", "false"},
        {"security.gid", values::count, acts, harmless, guarded, "Group that the proxy connects as",
         "0"},
        {"security.uid", values::count, acts, harmless, guarded, "User that the proxy connects as",
         "0"},
        {"uid", values::count, acts, harmless, guarded, "Owner of the listening Unix socket",
         "0"}}},
      {"devices", "unix-block", block_node_keys()},
      {"devices", "unix-char", node_keys()},
      {"devices", "unix-hotplug", passthrough_keys("unix-hotplug")},
      {"devices", "gpu", passthrough_keys("gpu")},
      {"devices", "pci", passthrough_keys("pci")},
      {"devices", "usb", passthrough_keys("usb")},
      {"devices",
       "tpm",
       {{"path", values::any, none, harmless, allowed, "Path of the TPM in an Incus container"},
        {"pathrm", values::any, none, harmless, allowed,
         "Path of the resource manager in an Incus container"}}},
      {"devices", "none", {}},
  };
  return all;
}

status check_disk_paths(const device_map& devices) {
  if (std::ranges::count_if(
          devices, [](const auto& named) { return value_in(named.second, "type") == "tpm"; }) > 1)
    return fail(errc::bad_request, "Invalid devices: An instance can have only one TPM");
  std::set<std::string> taken;
  for (const auto& [name, device] : devices)
    for (const std::string key : {"name", "host_name"})
      if (const auto value = value_in(device, key); value_in(device, "type") == "nic" &&
                                                    !value.empty() &&
                                                    !taken.insert(key + " " + value).second)
        return fail(errc::bad_request,
                    "Invalid devices: More than one NIC has the \"" + key + "\" \"" + value + "\"");
  for (const auto& [name, device] : devices)
    if (const auto path = value_in(device, "path"); value_in(device, "type") == "disk" &&
                                                    !path.empty() &&
                                                    !taken.insert(normalized_path(path)).second)
      return fail(errc::bad_request,
                  "Invalid devices: More than one disk device uses the same path \"" + path + "\"");
  return ok();
}

status check_devices(const device_map& devices) {
  MUSTER_TRY(text_rules::check_devices(devices));
  for (const auto& [name, device] : devices) MUSTER_TRY(check_device(name, device));
  return check_disk_paths(devices);
}

}  // namespace muster::http
