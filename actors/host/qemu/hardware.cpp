#include "actors/host/qemu/hardware.hpp"

#include "schemas/basic/units.hpp"

#include <algorithm>

namespace muster::instances::vms {

namespace {

constexpr std::uint64_t mebibyte = 1U << 20;
/// The first PCI Express port for disks and NICs. Images expect their NIC to be enp5s0, which is on
/// port 5.
constexpr std::uint64_t first_free_port = 5;
constexpr std::uint64_t spare_ports = 4;
constexpr std::uint64_t ports_max = 64;

bool is_root(const string_map& device) { return value_in(device, "path") == "/"; }

bool takes_port(const vm_device& one) {
  return one.kind() == "nic" || value_in(one.attributes, "bus") != "virtio-scsi";
}

/// Splits a line into words as a shell does. Returns nothing if a quote is not closed.
std::optional<std::vector<std::string>> split_shell_words(const std::string& line) {
  std::vector<std::string> all;
  bool is_in_word = false;
  char quote = 0;
  for (const char c : line) {
    if (quote == 0 && (c == ' ' || c == '\t' || c == '\n' || c == '\r')) {
      is_in_word = false;
      continue;
    }
    if (!std::exchange(is_in_word, true)) all.emplace_back();
    if (c == quote)
      quote = 0;
    else if (quote == 0 && (c == '"' || c == '\''))
      quote = c;
    else
      all.back() += c;
  }
  return quote == 0 ? std::optional(all) : std::nullopt;
}

vm_device make_disk_device(const container& c, const std::string& name, const string_map& device) {
  const auto set = [&](const char* key, const std::string& otherwise) {
    const auto value = value_in(device, key);
    return value.empty() ? otherwise : value;
  };
  const auto source = value_in(device, "source");
  const bool is_cdrom =
      value_in(device, "content") == "iso" || (source.starts_with('/') && source.ends_with(".iso"));
  vm_device one;
  one.attributes = {{"kind", is_root(device) ? "root"
                             : is_cdrom      ? "cdrom"
                                             : "disk"},
                    {"bus", is_cdrom ? "virtio-scsi" : set("io.bus", "virtio-scsi")},
                    {"cache", set("io.cache", "writeback")},
                    {"source", is_root(device) ? "" : value_in(device, "pool") + "/" + source}};
  if (is_cdrom || units::is_true(value_in(device, "readonly"))) one.attributes["readonly"] = "true";
  one.limits = {{"read", set("limits.read", value_in(device, "limits.max"))},
                {"write", set("limits.write", value_in(device, "limits.max"))}};
  if (is_root(device)) one.limits["size"] = std::to_string(root_bytes_of(c.drives));
  const auto at =
      std::find_if(c.disks.begin(), c.disks.end(), [&](const disk& d) { return d.device == name; });
  if (at != c.disks.end()) one.attributes["volume"] = at->directory;
  return one;
}

vm_device make_nic_device(const nic& n) {
  vm_device one;
  one.attributes = {{"kind", "nic"},
                    {"hwaddr", n.hwaddr},
                    {"mtu", n.mtu},
                    {"end", n.host_name},
                    {"way", n.type + " " + n.link + " " + n.vlan + " " + n.ipv4 + " " + n.ipv6 +
                                " " + n.gate + " " + (n.type == "veth" ? "" : n.routes)}};
  one.limits = {
      {"ingress", n.ingress}, {"egress", n.egress}, {"filter", n.filter}, {"queue", n.queue}};
  if (!n.bridge_mtu.empty()) one.limits["bridge_mtu"] = n.bridge_mtu;
  return one;
}

vm_device make_builtin_cdrom() {
  return {{{"kind", "cdrom"}, {"bus", "virtio-scsi"}, {"readonly", "true"}}, {}};
}

/// Sets the boot order by `boot.priority`. The default is the root disk, other disks, then NICs.
void assign_boot_order(const container& c, vm_device_map& all) {
  std::vector<std::tuple<std::int64_t, bool, std::string>> order;
  for (const auto& [name, one] : all) {
    const auto set = units::number(value_in(c.boot_priorities, name), 1U << 31);
    const auto priority = set.value_or(one.kind() == "root" ? 1 : 0);
    if (!name.starts_with('/') && !one.is_host_device() && (set || one.kind() != "nic"))
      order.emplace_back(-static_cast<std::int64_t>(priority), one.kind() == "nic", name);
  }
  std::sort(order.begin(), order.end());
  for (std::size_t i = 0; i < order.size(); ++i) all[std::get<2>(order[i])].boot = i + 1;
}

result<std::string> firmware_of(const container& c, const std::vector<std::string>& raw) {
  const auto secure = units::flag(value_in(c.config, "security.secureboot"));
  const bool has_bios = units::is_true(value_in(c.config, "security.csm"));
  if (has_bios && secure == true)
    return fail(errc::bad_request,
                "Secure boot can't be enabled while CSM is turned on. Please set "
                "security.secureboot=false on the instance");
  const auto brings_own = [](const auto& word) { return word == "-bios" || word == "-kernel"; };
  if (has_bios || std::any_of(raw.begin(), raw.end(), brings_own)) return std::string("bios");
  if (secure == false) return std::string("uefi");
  if (units::flag(value_in(c.config, "image.requirements.secureboot")) == false)
    return fail(errc::bad_request,
                "The image used by this instance is incompatible with secureboot. Please set "
                "security.secureboot=false on the instance");
  return std::string("secure");
}

result<base_hardware> plan_base_hardware(const container& c, const host_facts& on) {
  // The most memory that can be hot-plugged. It is limited because small processors address only
  // 512 GiB.
  constexpr std::uint64_t room_mib_max = 128U << 10;
  constexpr std::uint64_t room_mib_min = 2U << 10;
  base_hardware b;
  auto raw = split_shell_words(value_in(c.config, "raw.qemu"));
  if (!raw) return fail(errc::bad_request, "raw.qemu has an unterminated quote");
  b.raw = *std::move(raw);
  auto firmware = firmware_of(c, b.raw);
  if (!firmware) return firmware.error();
  b.firmware = *std::move(firmware);
  b.has_kvm = on.has_kvm;
  b.has_screen = on.has_screens;
  // An emulated VM gets Nehalem, because UEFI hangs at a reboot with the CPU model `max`. A VM that
  // can be live-migrated gets a model that every member supports.
  const bool moves = units::is_true(value_in(c.config, "migration.stateful"));
  b.processor = !on.has_kvm ? "Nehalem" : moves ? "Westmere,enforce=on" : "host";
  b.cpus = cpus_of(c.config);
  b.cpus_max = std::max(b.cpus, std::clamp<std::uint64_t>(on.cpus, 2, 64));
  b.mib = b.first_mib = mib_of(c.config, on.memory_bytes);
  b.most_mib = b.mib + std::clamp(on.memory_bytes / mebibyte, room_mib_min, room_mib_max);
  return b;
}

}  // namespace

std::uint64_t cpus_of(const string_map& config) {
  return std::max<std::uint64_t>(1, units::cpu_count(value_in(config, "limits.cpu")).value_or(1));
}

std::uint64_t mib_of(const string_map& config, std::uint64_t server_bytes) {
  const auto set = units::bytes_or_percent(value_in(config, "limits.memory"), server_bytes);
  return set.value_or(1024 * mebibyte) / mebibyte;
}

std::uint64_t root_bytes_of(const device_map& devices) {
  constexpr std::uint64_t usual = 10ULL << 30;
  constexpr std::uint64_t sector = 4096;
  for (const auto& [name, device] : devices)
    if (const auto set = units::bytes(value_in(device, "size"));
        is_root(device) && set && *set != 0)
      return (*set + sector - 1) / sector * sector;
  return usual;
}

bool wants_cloud_init(const container& c) {
  const auto is_for_it = [](const auto& item) {
    const std::string& key = item.first;
    return key.starts_with("cloud-init.") || key == "user.user-data" || key == "user.vendor-data" ||
           key == "user.network-config" || (key == "image.variant" && item.second == "cloud");
  };
  return std::any_of(c.config.begin(), c.config.end(), is_for_it) ||
         std::any_of(c.drives.begin(), c.drives.end(), [](const auto& drive) {
           return value_in(drive.second, "source") == "cloud-init:config";
         });
}

vm_device_map vm_devices_of(const container& c) {
  vm_device_map all;
  for (const auto& [name, device] : c.drives)
    if (!value_in(device, "pool").empty() || value_in(device, "source").starts_with('/'))
      all[name] = make_disk_device(c, name, device);
  for (const auto& n : c.nics) all[n.device] = make_nic_device(n);
  for (const auto& [name, attributes] : c.host_devices) all[name].attributes = attributes;
  for (auto& [name, one] : all) one.attributes["priority"] = value_in(c.boot_priorities, name);
  return all;
}

status find_slot(const hardware& there, vm_device& one) {
  if (one.kind() == "usb") return ok();  // QEMU chooses a port of the USB controller
  constexpr std::uint64_t scsi_max = 255;
  const bool is_port = takes_port(one);
  // NICs take slots upwards and disks downwards, so that a new disk never renames a NIC.
  for (std::uint64_t n = 0; n <= (is_port ? there.base.ports - first_free_port : scsi_max); ++n) {
    one.slot = !is_port ? n : one.kind() == "nic" ? first_free_port + n : there.base.ports - n;
    if (is_slot_free(there, one) && (is_port || (n == 0) == (one.kind() == "root"))) return ok();
  }
  return fail(errc::refused,
              "the VM has no free slot for the device: restart it to get more slots");
}

result<hardware> plan_hardware(const container& c, const host_facts& on, bool has_agent) {
  auto base = plan_base_hardware(c, on);
  if (!base) return base.error();
  hardware all{*std::move(base), {}};
  auto devices = vm_devices_of(c);
  if (has_agent) devices[agent_part] = make_builtin_cdrom();
  if (wants_cloud_init(c)) devices[cloud_init_part] = make_builtin_cdrom();
  assign_boot_order(c, devices);
  const auto on_ports = static_cast<std::uint64_t>(std::count_if(
      devices.begin(), devices.end(), [](const auto& p) { return takes_port(p.second); }));
  all.base.ports = std::min(ports_max, first_free_port - 1 + on_ports + spare_ports);
  for (auto& [name, one] : devices) {
    if (!find_slot(all, one)) return fail(errc::bad_request, "the VM has too many devices");
    all.devices[name] = one;
  }
  return all;
}

bool is_slot_free(const hardware& there, const vm_device& one) {
  return std::none_of(there.devices.begin(), there.devices.end(), [&](const auto& p) {
    return takes_port(p.second) == takes_port(one) && p.second.slot == one.slot;
  });
}

std::string next_hwaddr_key(const std::string& device) {
  return "volatile." + device + ".hwaddr.next";
}

std::vector<std::string> arguments_for(const base_hardware& of, const container& c) {
  using std::to_string;
  std::vector<std::string> all{"-S", "-nodefaults", "-no-user-config"};
  const auto add = [&](const char* option, const std::string& value) {
    all.insert(all.end(), {option, value});
  };
  add("-name", c.host_name);
  add("-uuid", c.uuid);
  // Announce the NoCloud data source by SMBIOS, because the guest may not have loaded its CD-ROM
  // driver yet when cloud-init decides whether to run.
  if (wants_cloud_init(c)) add("-smbios", "type=1,serial=ds=nocloud");
  add("-display", "none");
  add("-sandbox", "on,obsolete=deny,elevateprivileges=deny,spawn=deny,resourcecontrol=deny");
  // The machine type is versioned, so that members with a later QEMU build the same VM.
  add("-machine", std::string("pc-q35-7.2,smm=") + (of.firmware == "secure" ? "on" : "off") +
                      (of.firmware == "bios" ? "" : ",pflash0=code,pflash1=variables"));
  if (of.firmware == "secure") add("-global", "driver=cfi.pflash01,property=secure,value=on");
  add("-global", "ICH9-LPC.disable_s3=1");
  add("-global", "ICH9-LPC.disable_s4=1");
  // Emulation uses a single thread: with one thread per vCPU, QEMU 7.2 aborts if a vCPU is added
  // while its translation cache is nearly full.
  add("-accel", of.has_kvm ? "kvm" : "tcg,tb-size=128,thread=single");
  add("-cpu", of.processor);
  add("-smp", "1,sockets=1,threads=1,cores=" + to_string(of.cpus_max) +
                  ",maxcpus=" + to_string(of.cpus_max));
  // An emulated VM gets 8 KiB of extra memory, because QEMU 7.2 misses writes during a live
  // migration if the memory size is a multiple of 256 KiB.
  const auto kib = (of.first_mib << 10) + (of.has_kvm ? 0 : 8);
  add("-m", to_string(kib) + "K,slots=" + to_string(memory_slots) +
                ",maxmem=" + to_string(of.most_mib) + "M");
  add("-action", "panic=shutdown");
  for (std::uint64_t n = 0; n < of.ports; ++n)
    add("-device", "pcie-root-port,id=port" + to_string(n + 1) + ",chassis=" + to_string(n + 1) +
                       ",addr=" + to_string(1 + n / 8) + "." + to_string(n % 8) +
                       (n % 8 == 0 ? ",multifunction=on" : ""));
  add("-device", "virtio-balloon-pci,free-page-reporting=on,bus=port1,addr=0.0,multifunction=on");
  add("-device", "virtio-rng-pci,bus=port1,addr=0.1");
  add("-device", "virtio-serial-pci,id=serial,max_ports=2,bus=port1,addr=0.2");
  add("-device",
      "virtserialport,bus=serial.0,id=agent,chardev=agent,name=org.linuxcontainers.incus");
  add("-device", "virtio-scsi-pci,id=scsi,num_queues=" +
                     to_string(std::min<std::uint64_t>(of.cpus_max, 4)) + ",bus=port2");
  if (of.has_screen) {
    add("-device", "virtio-tablet-pci,bus=port1,addr=0.3");
    add("-device", "virtio-vga,bus=port3");
    // No TCP port: clients are passed to QEMU as descriptors.
    add("-spice", "port=0,disable-ticketing=on");
  }
  all.insert(all.end(), of.raw.begin(), of.raw.end());
  return all;
}

std::string firmware_code(const base_hardware& of) {
  if (of.firmware == "bios") return {};
  return of.firmware == "secure" ? "OVMF_CODE_4M.secboot.fd" : "OVMF_CODE_4M.fd";
}

std::string firmware_variables(const base_hardware& of) {
  if (of.firmware == "bios") return {};
  return of.firmware == "secure" ? "OVMF_VARS_4M.ms.fd" : "OVMF_VARS_4M.fd";
}

}  // namespace muster::instances::vms
