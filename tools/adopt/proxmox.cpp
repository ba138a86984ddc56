#include "schemas/basic/architectures.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/net/address.hpp"
#include "storage/instances/vm_files.hpp"
#include "tools/adopt/attributes.hpp"
#include "tools/adopt/disks.hpp"
#include "tools/adopt/source_hardware.hpp"
#include "tools/adopt/vma.hpp"

#include <deque>
#include <iostream>
#include <set>
#include <sstream>

/// Imports the backups of containers and virtual machines that Proxmox's vzdump has made.
namespace muster::adopt {

namespace {

/// Parses the "key: value" lines of a Proxmox guest configuration up to the first section. Comments
/// become the description. Sections, and lines whose key is repeated later, are listed as left out.
string_map read_guest_config(const std::string& text, import_plan& to) {
  string_map all;
  bool is_in_section = false;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    line.erase(line.find_last_not_of(" \r\t") + 1);
    const auto colon = line.find(':');
    if (line.starts_with('[')) {
      is_in_section = true;
      to.left_out.push_back("the snapshot or pending change " + line);
    } else if (is_in_section || line.empty() || line.starts_with("#qmdump#")) {
      continue;
    } else if (line.starts_with('#')) {
      to.description += (to.description.empty() ? "" : " ") + line.substr(1);
    } else if (colon == std::string::npos) {
      to.left_out.push_back(line);
    } else {
      const auto key = line.substr(0, colon);
      if (all.contains(key)) to.left_out.push_back(key + ": " + all[key]);
      all[key] = line.substr(std::min(line.find_first_not_of(' ', colon + 1), line.size()));
    }
  }
  return all;
}

void list_firewall_loss(const std::string& rules, import_plan& to) {
  std::istringstream lines(rules);
  for (std::string line; std::getline(lines, line);)
    if (line.find_first_not_of(" \r\t") != std::string::npos && !line.starts_with('['))
      to.left_out.push_back("of its firewall: " + line);
}

/// Parses options in the form "a=b,c=d". A value without a name is stored under the empty name.
string_map options_in(const std::string& value) {
  string_map all;
  for (const auto& one : units::words(value)) {
    const auto is = one.find('=');
    all[is == std::string::npos ? "" : one.substr(0, is)] = one.substr(is + 1);
  }
  return all;
}

/// Lists the remaining options of the setting `key`, which were not converted, as left out.
void list_unused_options(const std::string& key, const string_map& options, import_plan& to) {
  for (const auto& [name, value] : options)
    if (!name.empty()) to.left_out.push_back("of " + key + ": " + name + "=" + value);
}

/// Parses a size such as "8G" or "4.5G". Returns nothing if the size is missing or malformed.
std::optional<std::uint64_t> proxmox_bytes(const std::string& size) {
  constexpr double bytes_max = 1e18;
  char* unit = nullptr;
  const double count = std::strtod(size.c_str(), &unit);
  const auto power = *unit == 0 ? 0 : std::string_view(" KMGT").find(*unit);
  if (unit == size.c_str() || power == std::string_view::npos) return std::nullopt;
  const double bytes = count * static_cast<double>(std::uint64_t{1} << (10 * power));
  return bytes >= 0 && bytes < bytes_max ? std::optional(static_cast<std::uint64_t>(bytes))
                                         : std::nullopt;
}

/// Adds the container's root disk to the plan. The archive holds the files of mount points within
/// the root file system, so their sizes are added to the root disk.
/// @param used the total size of the files. It may exceed the configured sizes, because the source
/// may have stored the files compressed
void add_container_root(string_map& config, std::uint64_t used, import_plan& to) {
  constexpr std::uint64_t mebibyte = 1U << 20;
  std::uint64_t total = 0;
  bool is_limited = config.contains("rootfs");
  for (const auto& [key, value] : string_map(config)) {
    if (key != "rootfs" && !(key.starts_with("mp") && units::number(key.substr(2)))) continue;
    auto options = options_in(extract_key(config, key));
    if (key != "rootfs" && (value_in(options, "backup") != "1" || value.starts_with('/'))) {
      to.left_out.push_back(key + ", whose files are not in the backup: " + value);
      continue;
    }
    const auto size = proxmox_bytes(extract_key(options, "size")).value_or(0);
    is_limited = is_limited && size != 0;
    total += size;
    options.erase("backup");
    if (key != "rootfs")
      to.left_out.push_back(key + " as a volume of its own: " + extract_key(options, "mp") +
                            " is part of the root disk, which gets its size too");
    list_unused_options(key, options, to);
  }
  if (!is_limited) return;
  total = std::max(total, used + used / 4);
  to.devices["root"] = {{"type", "disk"},
                        {"path", "/"},
                        {"pool", ""},
                        {"size", std::to_string((total + mebibyte - 1) / mebibyte) + "MiB"}};
}

/// Adds a NIC to the plan. The NIC is attached to the local bridge or network that has the name of
/// its Proxmox bridge.
void add_interface(const adopt_context& with, import_plan& to, const std::string& key,
                   const std::string& value) {
  auto options = options_in(value);
  string_map nic{{"type", "nic"}};
  auto model = extract_key(options, "model", extract_key(options, ""));
  for (const auto& [name, address] : string_map(options))
    if (net::mac_address::parse(address)) {
      nic["hwaddr"] = text_rules::lower(extract_key(options, name));
      if (name != "hwaddr" && name != "macaddr") model = name;
    }

  for (const auto& [theirs, ours] : {std::pair{"name", "name"}, {"tag", "vlan"}, {"mtu", "mtu"}})
    if (const auto set = extract_key(options, theirs);
        !set.empty() && (set != "1" || ours != std::string("mtu")))
      nic[ours] = set;
  const auto bridge = extract_key(options, "bridge");
  const auto there = with.local_server.show("/1.0/networks/" + text_rules::percent_encode(bridge));
  if (there && there->text("type") == "bridge" && !there->flag("managed"))
    nic.insert({{"nictype", "bridged"}, {"parent", bridge}});
  else
    nic["network"] = bridge;
  options.erase("type");
  for (const auto& [name, set] : options)
    to.left_out.push_back("of " + key + ": " + name + "=" + set +
                          (name.starts_with("ip") || name.starts_with("gw")
                               ? ": the container's own network configuration applies"
                               : ""));
  to.devices["eth" + key.substr(3)] = nic;
  set_nic_model("eth" + key.substr(3), model, to);
}

/// Converts the settings that containers and VMs share, and lists the remaining keys of `config` as
/// left out.
void convert_common_settings(const adopt_context& with, string_map config, import_plan& to) {
  to.profiles = {"default"};
  if (const auto dot = to.name.find('.'); dot != std::string::npos) {
    to.left_out.push_back("the domain of its host name " + to.name);
    to.name.resize(dot);
  }
  auto memory = options_in(extract_key(config, "memory", "512"));
  to.config["limits.memory"] = extract_key(memory, "current", value_in(memory, "")) + "MiB";
  list_unused_options("memory", memory, to);
  if (extract_key(config, "onboot") == "1") to.config["boot.autostart"] = "true";
  if (extract_key(config, "protection") == "1") to.config["security.protection.delete"] = "true";
  if (const auto arch = extract_key(config, "arch"); !arch.empty())
    to.architecture = architectures::kernel_name(arch);
  config.erase("ostype");
  const std::set<std::string> about_the_backup{"digest", "meta", "parent", "lock"};
  for (const auto& [key, value] : config)
    if (key.starts_with("net") && units::number(key.substr(3)))
      add_interface(with, to, key, value);
    else if (!about_the_backup.contains(key))
      to.left_out.push_back(key + ": " + value);
}

/// Returns the first disk in the boot order that the archive has, else the archive's first disk.
unsigned boot_disk_of(const vma_header& in, string_map& config) {
  auto order = value_in(options_in(extract_key(config, "boot")), "order") + ";" +
               extract_key(config, "bootdisk");
  std::replace(order.begin(), order.end(), ';', ',');
  for (const auto& name : units::words(order))
    for (const auto& [number, disk] : in.disks)
      if (disk.name == "drive-" + name) return number;
  return in.disks.begin()->first;
}

/// Converts a disk of the archive to a VM disk, and lists its unsupported options as left out.
vm_disk convert_drive(const vma_disk& disk, string_map& config, import_plan& to) {
  const auto key = disk.name.substr(disk.name.find('-') + 1);
  auto options = options_in(extract_key(config, key));
  options.erase("size");
  list_unused_options(key, options, to);
  auto controller = key.starts_with("scsi") ? value_in(config, "scsihw")
                                            : key.substr(0, key.find_first_of("0123456789"));
  // Proxmox's default is lsi. Linux has drivers for virtio, which is much faster.
  if (controller.empty() && to.config.contains("image.os")) controller = "lsi";
  if (controller.empty())
    to.left_out.push_back("the default controller lsi of " + key +
                          ": it becomes virtio, unless --bus chooses another");
  return {key, disk.bytes, bus_for_controller(controller, key, to)};
}

/// Returns the archive's EFI disk and TPM state, if the VM can use them, each with the function
/// that converts it.
std::map<unsigned, status (*)(int, import_plan&)> plan_state_disks(const vma_header& in,
                                                                   string_map& config,
                                                                   import_plan& to) {
  std::map<unsigned, status (*)(int, import_plan&)> all;
  for (const auto& [number, disk] : in.disks) {
    const auto key = disk.name.substr(disk.name.find('-') + 1);
    const auto options =
        options_in(value_in(config, key.starts_with("tpmstate0") ? "tpmstate0" : key));
    if (key == "efidisk0" && value_in(options, "efitype") == "4m" &&
        !to.config.contains("security.csm")) {
      if (value_in(options, "pre-enrolled-keys") == "1") to.config["security.secureboot"] = "true";
      all[number] = keep_efi_disk;
      config.erase(key);
    } else if (key.starts_with("tpmstate0") && value_in(options, "version") == "v2.0") {
      to.devices["tpm"] = {{"type", "tpm"}};
      to.files[instances::vms::tpm_state_name] = "";
      all[number] = keep_tpm_state;
      config.erase("tpmstate0");
    }
  }
  return all;
}

/// Removes a numeric key from `config` and returns its value, or 1 by default. A value that is not
/// a number stays in `config`, so that it is listed as left out.
std::uint64_t convert_count(string_map& config, const char* key) {
  const auto count = units::number(value_in(config, key), 4096);
  if (count) config.erase(key);
  return count.value_or(1);
}

}  // namespace

status adopt_proxmox_container(const adopt_context& with) {
  const auto text = read_leading_entry(with.what, "etc/vzdump/pct.conf");
  MUSTER_TRY(text);
  import_plan one{"", "container"};
  auto config = read_guest_config(*text, one);
  one.name = extract_key(config, "hostname", "ct");
  if (const auto rules = read_leading_entry(with.what, "etc/vzdump/pct.fw"))
    list_firewall_loss(*rules, one);
  if (const auto cores = extract_key(config, "cores"); !cores.empty())
    one.config["limits.cpu"] = cores;
  if (extract_key(config, "unprivileged") != "1")
    one.left_out.emplace_back("its privileged mode: add -c security.privileged=true to keep it");
  auto features = options_in(extract_key(config, "features"));
  if (extract_key(features, "nesting") == "1") one.config["security.nesting"] = "true";
  list_unused_options("features", features, one);
  const auto used = survey_tarball(with.what, one.left_out);
  MUSTER_TRY(used);
  add_container_root(config, *used, one);
  convert_common_settings(with, config, one);
  prepare_standalone(with, one);
  print(one);
  if (auto may = check_import(with, one); !may || !with.is_confirmed) return may;
  return import_tarball(with, with.what, index_of(one), [](const std::string& name) {
    return (name + "/").starts_with("etc/vzdump/") ? "" : "backup/container/rootfs/" + name;
  });
}

status adopt_proxmox_vm(const adopt_context& with) {
  const auto from = open_archive(with.what, false);
  auto in = from ? read_vma_header(from->get()) : from.error();
  MUSTER_TRY(in);
  import_plan one{"", machine_type};
  auto config = read_guest_config(value_in(in->texts, "qemu-server.conf"), one);
  one.name = extract_key(config, "name", "vm");
  list_firewall_loss(value_in(in->texts, "qemu-server.fw"), one);
  auto disks = *in;
  std::erase_if(disks.disks, [](const auto& d) {
    const std::string& name = d.second.name;
    return !name.starts_with("drive-") || name.starts_with("drive-efidisk") ||
           name.starts_with("drive-tpmstate");
  });
  if (disks.disks.empty()) return fail(errc::bad_request, "the archive holds no disk");
  std::vector<unsigned> order{boot_disk_of(disks, config)};
  for (const auto& [number, disk] : disks.disks)
    if (number != order[0]) order.push_back(number);
  one.config["limits.cpu"] =
      std::to_string(convert_count(config, "cores") * convert_count(config, "sockets"));
  set_firmware(with, extract_key(config, "bios") == "ovmf", one);
  set_guest_system(value_in(config, "ostype"), one);
  const auto state_disks = plan_state_disks(*in, config, one);
  std::vector<vm_disk> drives;
  drives.reserve(order.size());
  for (const auto number : order) drives.push_back(convert_drive(disks.disks[number], config, one));
  config.erase("scsihw");
  convert_common_settings(with, config, one);
  if (auto may = plan_vm(with, one, drives); !may || !with.is_confirmed) return may;
  std::deque<storage::descriptor> held;
  std::vector<int> files;
  for (const auto& [number, keep] : state_disks) order.push_back(number);
  for (const auto number : order) {
    const auto file = scratch_file(with);
    MUSTER_TRY(file);
    files.push_back(in->disks[number].to = held.emplace_back(*file).fd);
  }
  std::cout << "reading its disks" << std::endl;
  const auto read = read_vma_disks(from->get(), *in);
  one.files.clear();
  MUSTER_TRY(read);
  for (const auto& [number, keep] : state_disks) MUSTER_TRY(keep(in->disks[number].to, one));
  return import_vm(with, one, drives, files);
}

}  // namespace muster::adopt
