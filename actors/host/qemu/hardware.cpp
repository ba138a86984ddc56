#include "actors/host/qemu/hardware.hpp"

#include "actors/host/qemu/cpu_baseline.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/box/nic_text.hpp"
#include "schemas/keys/vm_device_models.hpp"

#include <algorithm>

namespace muster::instances::vms {

namespace {

constexpr std::uint64_t mebibyte = 1U << 20;
/// The first PCI Express port for disks and NICs. Images expect their NIC to be enp5s0, which is on
/// port 5.
constexpr std::uint64_t first_free_port = 5;
constexpr std::uint64_t spare_ports = 4;
constexpr std::uint64_t ports_max = 64;

bool is_windows(const string_map& config) {
  return is_windows_system(value_in(config, "image.os"));
}

bool lacks_virtio(const virtual_machine& c) {
  const auto chosen = value_in(c.config, "hardware.devices");
  return chosen.empty() ? is_windows(c.config) && !c.vm().has_old_members : chosen == "emulated";
}

vm_device make_share(const virtual_machine& c, const drive& share) {
  vm_device one;
  one.attributes = {{"kind", "share"}, {"source", share.pool + "/" + share.source}};
  if (share.bus == "9p") one.attributes["bus"] = "9p";
  if (!share.cache.empty()) one.attributes["cache"] = share.cache;
  if (const auto at = std::ranges::find(c.disks, share.device, &disk::device);
      at != c.disks.end()) {
    one.attributes.insert({{"path", at->path}, {"directory", at->directory}});
    if (at->is_read_only) one.attributes["readonly"] = "true";
    if (at->is_recursive) one.attributes["recursive"] = "true";
  }
  return one;
}

std::string bus_of_disk(const virtual_machine& c, const drive& of, bool is_cdrom) {
  auto bus = of.bus;
  // These two buses have no CD-ROM drives.
  if (is_cdrom && (bus == "virtio-blk" || bus == "nvme")) bus.clear();
  if (!bus.empty() && bus != "auto") return bus;
  if (!lacks_virtio(c)) return "virtio-scsi";
  return !is_cdrom && of.is_read_only ? "usb" : "sata";
}

/// Returns the slots that a device may take, in order of preference.
std::vector<std::uint64_t> candidate_slots(const base_hardware& base, const vm_device& one) {
  constexpr std::uint64_t scsi_max = 255;
  constexpr std::uint64_t sata_max = 5;
  const auto range = [](std::uint64_t first, std::uint64_t last, bool is_descending) {
    std::vector<std::uint64_t> all;
    for (auto slot = first; slot <= last; ++slot)
      all.push_back(is_descending ? first + last - slot : slot);
    return all;
  };
  // NICs take slots upwards and disks downwards, so that a new disk never renames a NIC.
  if (one.place() == vm_place::pci) return range(first_free_port, base.ports, one.kind() != "nic");
  // The tablet and the host's USB devices take the first ports.
  if (one.place() == vm_place::usb) return range(2, usb_ports, true);
  if (one.kind() == "root") return {0};
  return range(1, one.place() == vm_place::sata ? sata_max : scsi_max, false);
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

vm_device make_disk_device(const virtual_machine& c, const drive& of) {
  const bool is_root = of.kind == drive_kind::root;
  const bool is_cdrom = of.kind == drive_kind::cdrom;
  vm_device one;
  one.attributes = {{"kind", is_root    ? "root"
                             : is_cdrom ? "cdrom"
                                        : "disk"},
                    {"bus", bus_of_disk(c, of, is_cdrom)},
                    {"cache", of.cache.empty() ? "writeback" : of.cache},
                    {"source", is_root ? "" : of.pool + "/" + of.source}};
  if (is_cdrom || of.is_read_only) one.attributes["readonly"] = "true";
  if (!of.wwn.empty()) one.attributes["wwn"] = of.wwn;
  if (of.is_shared) one.attributes["shared"] = "true";
  one.limits = of.stored_limits;
  one.reads = of.read;
  one.writes = of.write;
  if (is_root) one.limits["size"] = std::to_string(root_disk_bytes(c.vm()));
  const auto at = std::ranges::find(c.disks, of.device, &disk::device);
  if (at != c.disks.end()) one.attributes["volume"] = at->directory;
  return one;
}

vm_device make_nic_device(const virtual_machine& c, const nic& n) {
  vm_device one;
  one.attributes = {{"kind", "nic"},
                    {"hwaddr", n.hwaddr},
                    {"mtu", nic_text::format(n.mtu)},
                    {"end", n.host_name},
                    {"way", nic_text::to_connection(n)}};
  using nic_text::format_bits;
  one.limits = {{"ingress", format_bits(n.ingress.rate)},
                {"egress", format_bits(n.egress.rate)},
                {"filter", n.filter},
                {"queue", nic_text::format(n.queue)}};
  if (n.ingress.bucket != 0 || n.egress.bucket != 0)
    one.limits["burst"] = format_bits(n.ingress.bucket) + "/" + format_bits(n.ingress.burst) + "/" +
                          format_bits(n.egress.bucket) + "/" + format_bits(n.egress.burst);
  if (!n.qdisc.empty()) one.limits["qdisc"] = n.qdisc + " " + n.qdisc_attachment;
  if (!n.is_connected) one.limits["link"] = "down";
  if (n.bridge_mtu) one.limits["bridge_mtu"] = std::to_string(*n.bridge_mtu);
  auto model = value_in(c.vm().nic_models, n.device);
  if (model.empty()) model = lacks_virtio(c) ? "e1000" : "virtio";
  if (model != "virtio") one.attributes["bus"] = model;
  return one;
}

/// @param bus applies unless a disk with this source sets `io.bus`
vm_device make_builtin_cdrom(const virtual_machine& c, std::string_view source, std::string bus) {
  const auto& vm = c.vm();
  for (const auto& one : vm.drives)
    if (one.source == source && !one.bus.empty()) bus = bus_of_disk(c, one, true);
  return {{{"kind", "cdrom"}, {"bus", bus}, {"readonly", "true"}}, {}};
}

/// Sets the boot order by `boot.priority`. The default is the root disk, other disks, then NICs.
void assign_boot_order(const virtual_machine& c, vm_device_map& all) {
  std::vector<std::tuple<std::int64_t, bool, std::string>> order;
  for (const auto& [name, one] : all) {
    const auto set = units::number(value_in(c.vm().boot_priorities, name), 1U << 31);
    const auto priority = set.value_or(one.kind() == "root" ? 1 : 0);
    if (!name.starts_with('/') && !one.is_host_device() && one.kind() != "share" &&
        (set || one.kind() != "nic"))
      order.emplace_back(-static_cast<std::int64_t>(priority), one.kind() == "nic", name);
  }
  std::sort(order.begin(), order.end());
  for (std::size_t i = 0; i < order.size(); ++i) all[std::get<2>(order[i])].boot = i + 1;
}

result<std::string> firmware_of(const virtual_machine& c, const std::vector<std::string>& raw) {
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

std::string processor_of(const virtual_machine& c, bool has_kvm) {
  const bool moves = units::is_true(value_in(c.config, "migration.stateful"));
  // An emulated VM gets Nehalem, because UEFI hangs at a reboot with the CPU model `max`.
  if (!has_kvm) return moves && c.vm().is_cpu_model_configured ? c.vm().cpu_model : "Nehalem";
  if (!moves) return "host";
  // Members of earlier releases do not report their processors.
  return c.vm().cpu_model.empty() ? unconfigured_fallback_cpu()
                                  : c.vm().cpu_model + ",kvm-pv-unhalt=on,enforce=on";
}

void plan_features(const virtual_machine& c, base_hardware& b) {
  constexpr std::uint64_t queues_max = 8;
  const auto is_on = [&](const char* key) { return units::is_true(value_in(c.config, key)); };
  b.has_tpm = !c.vm().tpm.empty();
  b.has_iommu = is_on("security.iommu");
  b.hides_virtualization =
      !c.vm().has_old_members && units::flag(value_in(c.config, "security.nesting")) == false;
  b.has_startup_commands = std::ranges::any_of(c.config, [](const auto& item) {
    return item.first.starts_with("raw.qemu.") && !item.second.empty();
  });
  b.has_watchdog = is_on("hardware.watchdog");
  b.has_huge_pages = c.vm().limits.has_huge_pages;
  b.lacks_virtio = lacks_virtio(c);
  b.is_basic = c.vm().has_old_members && !b.lacks_virtio;
  if (b.is_basic) return;
  b.queues = std::clamp<std::uint64_t>(b.cpus, 2, queues_max);
  b.generation_id = c.vm().generation_id;
  b.is_windows = is_windows(c.config);
  // A live migration reads all memory, which would allocate the unused pages of shared memory.
  b.has_shared_memory = !is_on("migration.stateful") ||
                        std::ranges::count(c.vm().drives, drive_kind::share, &drive::kind) != 0;
}

result<base_hardware> plan_base_hardware(const virtual_machine& c, const host_facts& on) {
  // The most memory that can be hot-plugged. It is limited because small processors address only
  // 512 GiB.
  constexpr std::uint64_t room_mib_max = 128U << 10;
  constexpr std::uint64_t room_mib_min = 2U << 10;
  base_hardware b;
  auto raw = split_shell_words(value_in(c.config, "raw.qemu"));
  if (!raw) return fail(errc::bad_request, "raw.qemu has an unterminated quote");
  b.raw = *std::move(raw);
  auto firmware = firmware_of(c, b.raw);
  MUSTER_TRY(firmware);
  b.firmware = *std::move(firmware);
  b.has_kvm = on.has_kvm;
  b.has_screen = on.has_screens;
  b.processor = processor_of(c, on.has_kvm);
  if (on.has_kvm) b.cpu_vendor = on.cpu_vendor;
  const auto& limits = c.vm().limits;
  b.cpus = limits.cpus;
  b.topology = limits.topology;
  b.cpus_max =
      !b.topology.empty() ? b.cpus : std::max(b.cpus, std::clamp<std::uint64_t>(on.cpus, 2, 64));
  b.mib = b.first_mib = mib_of(limits, on.memory_bytes);
  b.most_mib = b.mib + std::clamp(on.memory_bytes / mebibyte, room_mib_min, room_mib_max);
  MUSTER_TRY(check_memory_hotplug(limits, on.memory_bytes));
  b.memory_hotplug = value_in(c.config, "limits.memory.hotplug");
  if (!limits.allows_memory_hotplug) b.most_mib = b.mib;
  if (const auto limit = limits.memory_hotplug_bytes) {
    const auto room =
        std::min(*limit / mebibyte - b.mib, std::max(on.memory_bytes / mebibyte, room_mib_min));
    b.most_mib = b.mib + (room + module_mib - 1) / module_mib * module_mib;
  }
  plan_features(c, b);
  if (b.has_huge_pages && b.mib % 2 != 0)
    return fail(errc::bad_request,
                "with limits.memory.hugepages, limits.memory must be a multiple of 2 MiB");
  return b;
}

status assign_slot(const hardware& there, vm_device& one) {
  MUSTER_TRY(check_device_model(one));
  return find_slot(there, one);
}

}  // namespace

std::uint64_t mib_of(const vm_limits& limits, std::uint64_t server_bytes) {
  return limits.memory.bytes(server_bytes) / mebibyte;
}

status check_memory_hotplug(const vm_limits& limits, std::uint64_t server_bytes) {
  const auto mib = mib_of(limits, server_bytes);
  if (!limits.memory_hotplug_bytes || mib <= *limits.memory_hotplug_bytes / mebibyte) return ok();
  return fail(errc::bad_request, "limits.memory.hotplug must be at least limits.memory, which is " +
                                     std::to_string(mib) + " MiB");
}

bool wants_cloud_init(const virtual_machine& c) {
  const auto is_for_it = [](const auto& item) {
    const std::string& key = item.first;
    return key.starts_with("cloud-init.") || key == "user.user-data" || key == "user.vendor-data" ||
           key == "user.network-config" || (key == "image.variant" && item.second == "cloud") ||
           (key == "image.requirements.cdrom_cloud_init" && units::is_true(item.second));
  };
  return std::any_of(c.config.begin(), c.config.end(), is_for_it) ||
         std::ranges::count(c.vm().drives, "cloud-init:config", &drive::source) != 0;
}

vm_device_map vm_devices_of(const virtual_machine& c) {
  const auto& vm = c.vm();
  vm_device_map all;
  for (const auto& one : vm.drives)
    if (!one.is_generated())
      all[one.device] = (one.kind == drive_kind::share ? make_share : make_disk_device)(c, one);
  for (const auto& n : c.nics) all[n.device] = make_nic_device(c, n);
  for (const auto& [name, attributes] : vm.host_devices) all[name].attributes = attributes;
  for (auto& [name, one] : all) one.attributes["priority"] = value_in(vm.boot_priorities, name);
  return all;
}

const vm_device_model& vm_device::model() const {
  const auto bus = value_in(attributes, "bus");
  if (const auto* found =
          kind() == "nic" ? find_model(vm_nic_models, bus) : find_model(vm_disk_models, bus))
    return *found;
  return kind() == "nic" ? vm_nic_models[0] : vm_disk_models[0];
}

status check_device_model(const vm_device& one) {
  if (one.attributes.contains("wwn") && one.place() != vm_place::scsi)
    return fail(errc::bad_request, "wwn needs io.bus=virtio-scsi");
  if (one.place() == vm_place::sata && one.is_read_only() && one.kind() != "cdrom")
    return fail(errc::bad_request, "a SATA disk cannot be read-only: set io.bus=usb");
  return ok();
}

status find_slot(const hardware& there, vm_device& one) {
  if (one.kind() == "usb") return ok();  // QEMU chooses a port of the USB controller
  for (const auto slot : candidate_slots(there.base, one)) {
    one.slot = slot;
    if (is_slot_free(there, one)) return ok();
  }
  return fail(errc::refused,
              one.place() == vm_place::pci
                  ? "the VM has no free slot for the device: restart it to get more slots"
                  : "the bus " + std::string(one.model().name) +
                        " has no free slot: choose another io.bus");
}

result<hardware> plan_hardware(const virtual_machine& c, const host_facts& on, bool has_agent) {
  auto base = plan_base_hardware(c, on);
  MUSTER_TRY(base);
  hardware all{*std::move(base), {}};
  auto devices = vm_devices_of(c);
  if (has_agent) devices[agent_part] = make_builtin_cdrom(c, "agent:config", "virtio-scsi");
  if (wants_cloud_init(c))
    devices[cloud_init_part] =
        make_builtin_cdrom(c, "cloud-init:config", lacks_virtio(c) ? "sata" : "virtio-scsi");
  assign_boot_order(c, devices);
  const auto on_ports =
      static_cast<std::uint64_t>(std::count_if(devices.begin(), devices.end(), [](const auto& p) {
        return p.second.place() == vm_place::pci;
      }));
  all.base.ports = std::min(ports_max, first_free_port - 1 + on_ports + spare_ports);
  for (auto& [name, one] : devices) {
    auto fits = assign_slot(all, one);
    if (!fits && one.place() == vm_place::pci)
      return fail(errc::bad_request, "the VM has too many devices");
    if (one.kind() == "root" && one.model().is_legacy && all.base.firmware != "bios")
      fits = fail(errc::bad_request, "UEFI cannot boot from this controller: set io.bus=sata");
    if (!fits)
      return fail(errc::bad_request, "device " + in_quotes(name) + ": " + fits.error().detail);
    all.devices[name] = one;
  }
  return all;
}

bool is_slot_free(const hardware& there, const vm_device& one) {
  return std::none_of(there.devices.begin(), there.devices.end(), [&](const auto& p) {
    return p.second.place() == one.place() && p.second.slot == one.slot;
  });
}

std::string next_hwaddr_key(const std::string& device) {
  return "volatile." + device + ".hwaddr.next";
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
