#include "actors/reconcile/instance_spec.hpp"

#include "actors/host/limits/limit_text.hpp"
#include "actors/host/limits/rates.hpp"
#include "actors/host/qemu/drives.hpp"
#include "actors/host/qemu/running_vm.hpp"
#include "actors/host/qemu/startup_commands.hpp"
#include "actors/reconcile/passthrough_spec.hpp"
#include "actors/reconcile/vm_spec.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/box/device_text.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/disk_sources.hpp"
#include "schemas/expanded.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/net/network_config.hpp"
#include "schemas/passthrough.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/shared_pools.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/driver_pools/driver_keys.hpp"
#include "storage/images/image_files.hpp"

#include <algorithm>
#include <sys/stat.h>
#include <sys/sysmacros.h>

/// What an instance is with its devices on this server.
namespace muster::instances {

namespace {

disk node_of(const std::string& name, const string_map& device) {
  const auto set = [&](const char* key, const char* otherwise) {
    const auto value = value_in(device, key);
    return value.empty() ? std::string(otherwise) : value;
  };
  auto path = set("path", value_in(device, "source").c_str());
  if (!path.starts_with('/')) path.insert(0, 1, '/');
  disk d{name, {}, path, set("source", path.c_str())};
  d.is_required = units::flag(set("required", "true")).value_or(true);
  const bool is_block = value_in(device, "type") == "unix-block";
  const auto number = [&](const char* key) {
    return net::parse_number(value_in(device, key), INT32_MAX, net::number_syntax::lenient);
  };
  device_node node{is_block, number("major"), number("minor")};
  if (const auto is = device_at(d.host_path, is_block ? S_IFBLK : S_IFCHR)) {
    if (!node.major_number) node.major_number = ::major(*is);
    if (!node.minor_number) node.minor_number = ::minor(*is);
  }
  node.mode = device_text::parse_mode(value_in(device, "mode")).value_or(0660);
  node.uid = device_text::parse_id(value_in(device, "uid")).value_or(0);
  node.gid = device_text::parse_id(value_in(device, "gid")).value_or(0);
  d.node = node;
  return d;
}

/// Returns the owner, group and mode of new directories; empty if the device sets none of them.
std::string first_owner_of(const string_map& device) {
  std::string all;
  bool is_wished = false;
  for (const auto& [key, otherwise] :
       {std::pair{"initial.uid", "0"}, {"initial.gid", "0"}, {"initial.mode", "0711"}}) {
    const auto value = value_in(device, key);
    is_wished = is_wished || !value.empty();
    all += (value.empty() ? otherwise : value) + " ";
  }
  return is_wished ? all : std::string{};
}

std::vector<disk> disks_of(const state_view& state, const device_map& devices, const instance& row,
                           const std::string& data_dir) {
  std::vector<disk> all;
  const auto home = home_of(state, row.head.project, "storage.volumes");
  const auto in = state.row<project>({}, {row.head.project.value});
  for (const auto& [name, device] : devices) {
    const auto source = value_in(device, "source");
    if (value_in(device, "type") != "disk" || source.empty()) continue;
    if (value_in(device, "path").empty() && !is_machine(row)) continue;
    const auto is_set = [&device](const char* key) {
      return units::is_true(value_in(device, key));
    };
    const auto pool = value_in(device, "pool");
    auto path = value_in(device, "path");
    if (!path.starts_with('/')) path.insert(0, 1, '/');
    disk d{name, {}, path, {}, {}, is_set("readonly"), is_set("recursive")};
    const auto below = in ? state::seen_below(*in, source) : std::nullopt;
    const bool is_bound = in && state::is_restricted(*in);
    d.is_shifted = !pool.empty() || (is_set("shift") && below && !is_bound);
    d.is_required = units::flag(value_in(device, "required")).value_or(true);
    d.propagation = device_text::parse_propagation(value_in(device, "propagation"));
    d.options = value_in(device, "raw.mount.options");
    if (pool.empty() && below) {
      d.host_path = source;
      if (is_bound) d.below = *below;
    }
    if (d.is_in_memory()) {
      auto first = device;
      first.try_emplace("initial.mode", d.host_path == "tmpfs:" ? "1777" : "0711");
      d.options = first_owner_of(first) +
                  std::to_string(units::bytes(value_in(device, "size")).value_or(0));
    }
    if (is_ceph_disk(device))
      d.options = value_in(device, "ceph.cluster_name") + "," + value_in(device, "ceph.user_name");
    if (const auto v = state::find_volume(state, home, pool, row.owner, source)) {
      d.directory = paths::volume(data_dir, pool, v->uuid);
      if (!is_machine(row) && units::is_true(value_in(v->config, "security.unmapped")))
        d.is_shifted = std::ranges::count(units::list(value_in(v->config, kept_maps_key)),
                                          id_map_name(state, row)) != 0;
    }
    if (const auto part = source.find('/'); !d.directory.empty() && part != source.npos) {
      d.below = d.directory + "/files";
      d.host_path = d.below + source.substr(part);
      d.options = first_owner_of(device);
    }
    all.push_back(std::move(d));
  }
  for (const auto& [name, device] : devices)
    if (value_in(device, "type").starts_with("unix-") && !is_passthrough(device))
      all.push_back(node_of(name, device));
  for (const auto& [name, device] : selected_device_files(state, row, devices, data_dir))
    all.push_back(node_of(name, device));
  // What lies below another comes after it.
  std::stable_sort(all.begin(), all.end(),
                   [](const disk& a, const disk& b) { return a.path < b.path; });
  return all;
}

/// Adds a container's credentials as a disk. The options hold their digest, so that a change
/// replaces the disk in a running container.
void add_credentials_disk(container& c) {
  std::string all;
  for (const auto& [key, value] : c.config)
    if (key.starts_with("systemd.credential") && !value.empty()) all += key + '\0' + value + '\0';
  if (all.empty()) return;
  disk d{".systemd credentials", {}, "/dev/.incus-systemd-credentials", credentials_source};
  d.is_read_only = true;
  d.options = sha256_hex(c.uuid + all);
  c.disks.push_back(std::move(d));
}

/// A restore or a failover may have taken the volume back to before the copy.
bool has_initial_copy(const volume& v, const instance& row) {
  const auto source = value_in(v.config, initial_source_key);
  return units::is_true(value_in(v.config, initial_copied_key)) &&
         (!source.starts_with(row.uuid) || source == initial_copy_source(row));
}

/// Adds the pool's defaults for the root volume, and the state of each `initial.copy`.
void add_volume_keys(const state_view& state, const instance& row, const device_map& devices,
                     std::uint64_t disk_size, container& c) {
  auto root = storage::root_volume_keys(c.config);
  if (const auto pool = state.by_name<storage_pool>({}, c.pool))
    storage::add_driver_defaults(*pool, root);
  if (root.contains("zfs.reserve_space"))
    root["size"] = disk_size == 0 && is_machine(row) ? "10GiB" : std::to_string(disk_size);
  for (const auto& [key, value] : root) c.config[std::string(volume_notes) + key] = value;
  for (const auto& [name, device] : devices)
    if (units::is_true(value_in(device, "initial.copy")))
      if (const auto v =
              state::find_volume(state, home_of(state, row.head.project, "storage.volumes"),
                                 value_in(device, "pool"), row.owner, value_in(device, "source")))
        c.config[initial_copy_key(name)] = has_initial_copy(*v, row) ? "done" : "due";
}

std::vector<proxy> proxies_of(const device_map& devices) {
  std::vector<proxy> all;
  for (const auto& [name, device] : devices) {
    if (value_in(device, "type") != "proxy") continue;
    const auto set = [&device](const char* key) { return value_in(device, key); };
    const auto id = [&](const char* key) { return device_text::parse_id(set(key)); };
    all.push_back({name, set("listen"), set("connect"), device_text::binds_inside(set("bind")),
                   id("uid"), id("gid"), device_text::parse_mode(set("mode")), id("security.uid"),
                   id("security.gid"), units::is_true(set("proxy_protocol")),
                   units::is_true(set("nat"))});
  }
  return all;
}

/// Of the root disk and the others.
std::vector<disk_bound> bounds_of(const device_map& devices, const container& c) {
  std::vector<disk_bound> all;
  for (const auto& [name, device] : devices) {
    if (value_in(device, "type") == "unix-block") {
      const auto major = value_in(device, "major");
      all.push_back({major.empty() ? node_of(name, device).host_path
                                   : "/sys/dev/block/" + major + ":" + value_in(device, "minor"),
                     disk_rate_of(value_in(device, "limits.read")).value_or(disk_rate{}),
                     disk_rate_of(value_in(device, "limits.write")).value_or(disk_rate{})});
    }
    if (value_in(device, "type") != "disk") continue;
    const auto rate = [&device](const char* key) {
      const auto own = value_in(device, key);
      return disk_rate_of(own.empty() ? value_in(device, "limits.max") : own).value_or(disk_rate{});
    };

    // In a pool of block volumes, the root disk is a mount below the container's directory.
    if (value_in(device, "path") == "/")
      for (const auto& tree :
           c.tree.empty() ? std::vector<std::string>{"upper", "rootfs"} : std::vector{c.tree})
        all.push_back({container_directory(c.data_dir, c.id) + "/" + tree, rate("limits.read"),
                       rate("limits.write")});
    for (const auto& d : c.disks)
      if (d.device == name)
        all.push_back({d.directory.empty() ? d.host_path : d.directory, rate("limits.read"),
                       rate("limits.write")});
  }
  return all;
}

/// Returns the instance as its QEMU scriptlet sees it.
std::string scriptlet_argument(const state_view& state, const instance& row) {
  const auto all = expand(state, row);
  json_writer w;
  w.begin_object().field("name", row.name).field("project", project_name(state, row.head.project));
  w.field("type", row.type)
      .field("architecture", row.architecture)
      .field("description", row.description);
  w.field("config", row.config).field("devices", row.devices).field("profiles", row.profiles);
  w.field("expanded_config", all.config).field("expanded_devices", all.devices);
  w.field("ephemeral", row.ephemeral).field("status", "Starting").field("status_code", 106);
  w.field("location", state.row<member>({}, {row.owner.value}).value_or(member{}).name);
  return w.end_object().take();
}

/// A machine's root disk is a file of that size, and no folder that is held to one.
void make_machine(const state_view& state, const instance& row, const device_map& devices,
                  container& c) {
  auto& vm = c.part.emplace<vm_part>();
  if (c.config.contains("raw.qemu.scriptlet"))
    c.config[vms::scriptlet_instance_key] = scriptlet_argument(state, row);
  vm.generation_id = vms::generation_id_of(row);
  vm.has_old_members = state.only<cluster>().value_or(cluster{}).level < levels::sixth;
  vm.host_devices = claimed_host_devices(state, row);
  const auto home = home_of(state, row.head.project, "storage.volumes");
  for (const auto& [name, device] : devices) {
    vm.boot_priorities[name] = value_in(device, "boot.priority");
    if (value_in(device, "type") == "tpm") vm.tpm = name;
    if (value_in(device, "type") == "nic") vm.nic_models[name] = value_in(device, "io.bus");
    if (value_in(device, "type") != "disk") continue;
    const auto attached = state::find_volume(state, home, value_in(device, "pool"), row.owner,
                                             value_in(device, "source"));
    vm.drives.push_back(vms::parse_drive(name, device, attached ? &*attached : nullptr));
  }
}

/// Some of its project that begin with the same layer, the newest first.
std::vector<std::string> related_to(const state_view& state, const image& it) {
  constexpr std::size_t related_max = 8;
  const auto first_layer = [](const image& i) {
    const auto all = value_in(i.properties, "oci.layers");
    return all.substr(0, all.find(','));
  };
  std::vector<std::string> all;
  if (first_layer(it).empty()) return all;
  for (const auto& other : state.all<image>(it.head.project))
    if (other.head.id != it.head.id && first_layer(other) == first_layer(it))
      all.insert(all.begin(), other.fingerprint);
  all.resize(std::min(all.size(), related_max));
  return all;
}

/// In a project whose containers have to be apart from each other.
bool has_own_ids(const state_view& state, const instance& row) {
  const auto found = state.get({table::project, {}, {row.head.project.value}});
  if (!found) return false;
  const auto& config = std::get<project>(*found).config;
  return units::is_true(value_in(config, "restricted")) &&
         value_in(config, "restricted.containers.privilege") == "isolated";
}

}  // namespace

std::string cloud_init_id(const instance& row, const string_map& config,
                          const device_map& devices) {
  auto seed = row.uuid + "/" + row.name;
  for (const auto& [key, value] : config)
    if (key.starts_with("cloud-init.") || (key.starts_with("user.") && key.ends_with("-data")))
      seed += "/" + key + "=" + value;
  for (const auto& [name, device] : devices)
    if (value_in(device, "type") == "nic")
      seed += "/" + name + "=" + value_in(device, "name") + "," + value_in(device, "hwaddr");
  return shaped_as_uuid(sha256_hex(seed));
}

container container_of(const state_view& state, const instance& row, const std::string& data_dir) {
  container c;
  c.data_dir = data_dir;
  c.id = row.head.id;
  if (const auto info = state.only<cluster>()) c.cluster = info->uuid;
  c.uuid = row.uuid;
  c.generation = row.generation;
  c.host_name = row.name;
  c.shown_name = shown_name(project_name(state, row.head.project), row.name);
  c.architecture = row.architecture;
  c.is_ephemeral = row.ephemeral;
  c.image = row.image_fingerprint.empty() ? no_image : row.image_fingerprint;
  if (const auto of = state.referring<image>({table::image, c.image}); !of.empty()) {
    c.image_root_at = of.front().root_at;
    if (row.status == instance_status::creating) c.related_images = related_to(state, of.front());
  }
  c.tree = row.tree;
  auto all = expand(state, row);
  std::erase_if(all.devices, [](const auto& device) {  // their names become those of files
    return !text_rules::check_path_name("device", device.first);
  });
  std::erase_if(all.devices, [](const auto& device) {
    return units::flag(value_in(device.second, "attached")) == false;
  });
  const auto& devices = all.devices;
  c.config = std::move(all.config);
  if (const auto in = state.row<project>({}, {row.head.project.value}))
    if (const auto healing = in->config.find("cluster.healing"); healing != in->config.end())
      c.config.insert(*healing);                                  // the project's default
  if (!is_application(row.config)) c.config.erase("image.type");  // no profile makes it one
  c.config[cloud_init_key] = cloud_init_id(row, c.config, devices);
  c.config.erase(own_lxcfs_key);
  if (units::is_true(value_in(state.only<server_config>().value_or(server_config{}).config,
                              "instances.lxcfs.per_instance")))
    c.config[own_lxcfs_key] = "true";
  if (has_own_ids(state, row)) c.config["security.idmap.isolated"] = "true";
  if (const auto pool = root_pool_of(devices); !pool.empty()) c.pool = pool;
  if (is_shared_pool(state, c.pool)) c.config.try_emplace("cluster.healing", shared_healing);
  std::uint64_t disk_size = 0;
  for (const auto& [name, device] : devices)
    if (value_in(device, "type") == "disk" && value_in(device, "path") == "/")
      disk_size = units::bytes(value_in(device, "size")).value_or(0);
  add_volume_keys(state, row, devices, disk_size, c);
  add_nics(state, row, all.devices, c);
  c.disks = disks_of(state, devices, row, data_dir);
  for (auto& d : c.disks)
    if (!d.host_path.empty() && !d.is_shifted && !d.node)
      d.owners = value_in(c.config, "raw.idmap");
  if (!is_machine(row)) add_credentials_disk(c);
  c.proxies = proxies_of(devices);
  if (is_machine(row))
    make_machine(state, row, devices, c);
  else
    c.part = container_part{.bounds = bounds_of(devices, c), .disk_size = disk_size};
  limit_text::assign_limits(c);
  return c;
}

std::optional<dev_t> device_at(const std::string& path, mode_t kind) {
  struct stat about{};
  const bool is_one = ::stat(path.c_str(), &about) == 0 && (about.st_mode & S_IFMT) == kind;
  return is_one ? std::optional(about.st_rdev) : std::nullopt;
}

std::string shown_name(const std::string& project, const std::string& name) {
  return project == default_project ? name : project + "_" + name;
}

}  // namespace muster::instances
