#include "actors/host/hardware.hpp"
#include "actors/host/tree.hpp"
#include "schemas/basic/units.hpp"
#include "storage/identity.hpp"

#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <sys/utsname.h>

namespace muster::host {

namespace {

/// "0x1af4" → "1af4".
std::string id_in(const std::string& path) {
  const auto text = text_in(path);
  return text.starts_with("0x") ? text.substr(2) : text;
}

std::string kernel_release() {
  utsname about{};
  return ::uname(&about) == 0 ? about.release : "";
}

std::string driver_version_of(const std::string& device) {
  if (name_behind(device + "/driver").empty()) return {};
  const auto own = text_in(device + "/driver/module/version");
  return own.empty() ? kernel_release() : own;
}

/// Reads pci.ids or usb.ids. The keys are vendors ("8086"), products ("8086:0d57"), classes ("C
/// 08") and subclasses ("C 08:06").
std::map<std::string, std::string> names_of_ids(const std::string& path) {
  constexpr std::size_t bytes_max = 8u << 20;
  std::map<std::string, std::string> all;
  const auto text = storage::read_file(path, bytes_max);
  if (!text) return all;
  std::istringstream lines(*text);
  std::string parent;
  for (std::string line; std::getline(lines, line);) {
    const auto gap = line.find("  ");
    if (gap == line.npos || line[0] == '#' || line.starts_with("\t\t")) continue;
    const bool is_child = line[0] == '\t';
    if (!is_child) parent = line.substr(0, gap);
    all[is_child ? parent + ":" + line.substr(1, gap - 1) : parent] = line.substr(gap + 2);
  }
  return all;
}

nvidia_card nvidia_card_at(const std::string& root, const std::string& address) {
  std::ifstream lines(root + "/proc/driver/nvidia/gpus/" + address + "/information");
  std::map<std::string, std::string> properties;
  for (std::string line; std::getline(lines, line);) {
    std::istringstream parts(line);
    if (std::string name; std::getline(parts, name, ':'))
      std::getline(parts >> std::ws, properties[name]);
  }
  return {properties["Model"], properties["GPU UUID"], properties["Device Minor"]};
}

/// Reads the Vital Product Data. Each resource has a tag and a 16-bit length; its fields have a
/// two-letter key and an 8-bit length.
void read_product_data(const std::string& path, pci_device& to) {
  constexpr int name_tag = 0x82;
  const auto printable = [](std::string text) {
    std::erase_if(text, [](char c) { return c < ' ' || c > '~'; });
    return text.erase(text.find_last_not_of(' ') + 1);
  };
  std::ifstream file(path, std::ios::binary);
  for (int tag = file.get(); tag == name_tag || tag == 0x90 || tag == 0x91; tag = file.get()) {
    const int low = file.get();
    std::string data(static_cast<std::size_t>(std::max(0, low + 256 * file.get())), '\0');
    if (!file.read(data.data(), static_cast<std::streamsize>(data.size()))) return;
    if (tag == name_tag) to.vpd_name = printable(data);
    for (std::size_t at = 0; tag != name_tag && at + 3 <= data.size();) {
      const auto key = printable(data.substr(at, 2));
      const std::size_t size = static_cast<unsigned char>(data[at + 2]);
      // RV is a checksum, and RW is free space.
      if (key.size() == 2 && key != "RV" && key != "RW")
        to.vpd_entries[key] = printable(data.substr(at + 3, size));
      at += 3 + size;
    }
  }
}

/// Describes the USB device that provides a class device. The `usb_address` is empty if there is
/// none.
pci_device usb_card_of(const std::string& entry) {
  pci_device card;
  std::error_code failed;
  for (auto at = std::filesystem::canonical(entry + "/device", failed);
       at.has_relative_path() && card.usb_address.empty(); at = at.parent_path()) {
    if (text_in(at / "busnum").empty()) continue;
    card.usb_address = text_in(at / "busnum") + ":" + text_in(at / "devnum");
    card.driver = name_behind(entry + "/device/driver");
    card.vendor = text_in(at / "manufacturer");
    card.vendor_id = text_in(at / "idVendor");
    card.product = text_in(at / "product");
    card.product_id = text_in(at / "idProduct");
  }
  return card;
}

/// Adds what udev has learned from the drive itself. In sysfs, a SATA disk looks like a SCSI disk.
void add_udev_properties(const std::string& root, disk& to) {
  std::ifstream lines(root + "/run/udev/data/b" + to.device);
  std::map<std::string, std::string> properties;
  for (std::string line; std::getline(lines, line);)
    if (const auto equals = line.find('='); line.starts_with("E:") && equals != line.npos)
      properties[line.substr(2, equals - 2)] = line.substr(equals + 1);
  if (properties["ID_ATA_SATA"] == "1") to.type = "sata";
  if (properties["ID_USB_DRIVER"] == "usb-storage") to.type = "usb";
  if (properties["ID_CDROM"] == "1") to.type = "cdrom";
  to.rpm = units::number(properties["ID_ATA_ROTATION_RATE_RPM"]).value_or(0);
  // For a SAS disk, ID_SERIAL_SHORT is the WWN. A virtio disk has only ID_SERIAL.
  for (const char* key : {"SCSI_IDENT_SERIAL", "ID_SCSI_SERIAL", "ID_SERIAL_SHORT", "ID_SERIAL"})
    if (to.serial.empty()) to.serial = properties[key];
  if (to.firmware.empty()) to.firmware = properties["ID_REVISION"];
}

std::vector<pci_device> pci_in(const std::string& root) {
  const auto folder = root + "/sys/bus/pci/devices";
  const auto known = names_of_ids(root + "/usr/share/misc/pci.ids");
  const auto name_of = [&](const std::string& id) {
    const auto at = known.find(id);
    return at == known.end() ? std::string{} : at->second;
  };
  std::vector<pci_device> all;
  for (const auto& address : names_in(folder)) {
    const auto at = folder + "/" + address;
    pci_device d;
    d.address = address;
    d.driver = name_behind(at + "/driver");
    d.driver_version = driver_version_of(at);
    d.virtual_functions = number_in(at + "/sriov_numvfs");
    d.virtual_functions_max = number_in(at + "/sriov_totalvfs");
    d.physical_function = name_behind(at + "/physfn");
    d.nvidia = nvidia_card_at(root, address);
    d.vendor_id = id_in(at + "/vendor");
    d.product_id = id_in(at + "/device");
    d.vendor = name_of(d.vendor_id);
    d.product = name_of(d.vendor_id + ":" + d.product_id);
    read_product_data(at + "/vpd", d);
    d.class_id = id_in(at + "/class");
    d.numa_node = number_in(at + "/numa_node");
    d.iommu_group = std::stoull("0" + name_behind(at + "/iommu_group"));
    all.push_back(std::move(d));
  }
  return all;
}

network_port port_at(const std::string& at, const std::string& name) {
  network_port p;
  p.name = name;
  p.address = text_in(at + "/address");
  p.port = number_in(at + "/dev_port");
  p.has_link = text_in(at + "/carrier") == "1";
  if (p.has_link) p.mbit_per_s = number_in(at + "/speed");
  if (p.has_link) p.duplex = text_in(at + "/duplex");
  return p;
}

/// Its interfaces lie below it; those of virtio one folder deeper.
network_card card_of(const std::string& root, const pci_device& device) {
  network_card card{device, {}};
  const auto at = root + "/sys/bus/pci/devices/" + device.address;
  std::vector<std::string> folders{at + "/net"};
  for (const auto& name : names_in(at, "virtio")) folders.push_back(at + "/" + name + "/net");
  for (const auto& folder : folders)
    for (const auto& name : names_in(folder))
      card.ports.push_back(port_at(folder + "/" + name, name));
  return card;
}

/// The last device of a PCI bus on the way to it.
std::string pci_address_of(const std::string& device) {
  const auto is_address = [](const std::string& name) {  // 0000:00:02.0
    return name.size() == 12 && name[4] == ':' && name[7] == ':' && name[10] == '.';
  };
  std::error_code failed;
  const auto real = std::filesystem::canonical(device, failed);
  std::string last;
  for (const auto& part : real)
    if (is_address(part.string())) last = part.string();
  return last;
}

constexpr std::uint64_t sector_bytes = 512;  // of `size`, whatever the disk has

disk disk_at(const std::string& at, const std::string& name) {
  disk d;
  d.name = name;
  d.device = text_in(at + "/dev");
  d.type = name.starts_with("sr") ? "cdrom" : name_behind(at + "/device/subsystem");
  d.model = text_in(at + "/device/model");
  d.serial = text_in(at + "/device/serial");
  d.wwn = text_in(at + "/wwid");
  d.firmware = text_in(at + "/device/firmware_rev");
  d.pci_address = pci_address_of(at + "/device");
  d.usb_address = usb_card_of(at).usb_address;
  d.size_bytes = number_in(at + "/size") * sector_bytes;
  d.block_bytes = number_in(at + "/queue/physical_block_size");
  d.numa_node = number_in(at + "/device/numa_node");
  d.is_read_only = text_in(at + "/ro") == "1";
  d.is_removable = text_in(at + "/removable") == "1";
  d.rotates = text_in(at + "/queue/rotational") == "1";
  // The kernel inserts a "p" if the disk's name ends with a digit, as in nvme0n1p1.
  const bool ends_with_digit = name.back() >= '0' && name.back() <= '9';
  for (const auto& part : names_in(at, ends_with_digit ? name + "p" : name)) {
    const auto there = at + "/" + part;
    d.partitions.push_back({part, text_in(there + "/dev"), number_in(there + "/partition"),
                            number_in(there + "/size") * sector_bytes,
                            text_in(there + "/ro") == "1"});
  }
  return d;
}

/// Returns the name of the first of udev's links in `directory` that leads to the device.
std::string link_to(const std::string& directory, const std::string& device) {
  for (const auto& name : names_in(directory))
    if (name_behind(directory + "/" + name) == device) return name;
  return {};
}

std::vector<disk> disks_in(const std::string& root) {
  const auto folder = root + "/sys/block";
  std::vector<disk> all;
  std::error_code failed;
  for (const auto& name : names_in(folder))
    if (std::filesystem::exists(folder + "/" + name + "/device",
                                failed))  // else it is made of others
      all.push_back(disk_at(folder + "/" + name, name));
  // Mapped Ceph images and the hidden paths to an NVMe namespace are not drives.
  std::erase_if(all, [&](const disk& d) {
    return d.name.starts_with("rbd") || text_in(folder + "/" + d.name + "/hidden") == "1";
  });
  for (auto& d : all) {
    add_udev_properties(root, d);
    d.id_link = link_to(root + "/dev/disk/by-id", d.name);
    d.path_link = link_to(root + "/dev/disk/by-path", d.name);
  }
  return all;
}

usb_device usb_at(const std::string& at) {
  usb_device d;
  d.bus = number_in(at + "/busnum");
  d.device = number_in(at + "/devnum");
  std::istringstream(text_in(at + "/speed")) >> d.mbit_per_s;
  d.vendor = text_in(at + "/manufacturer");
  d.vendor_id = text_in(at + "/idVendor");
  d.product = text_in(at + "/product");
  d.product_id = text_in(at + "/idProduct");
  d.serial = text_in(at + "/serial");
  return d;
}

std::vector<serial_device> serial_in(const std::string& root) {
  const auto directory = root + "/sys/class/tty/";
  std::vector<serial_device> all;
  // An ACM port belongs to a USB interface, and other ports to a child of that interface.
  for (const auto& [prefix, adapter] :
       {std::pair{"ttyACM", "/device/.."}, {"ttyUSB", "/device/../.."}})
    for (const auto& name : names_in(directory, prefix)) {
      const auto link_in = [&](const std::string& links) {
        const auto found = link_to(root + links, name);
        return found.empty() ? found : links + found;
      };
      all.push_back({name, text_in(directory + name + "/dev"), link_in("/dev/serial/by-id/"),
                     link_in("/dev/serial/by-path/"),
                     name_behind(directory + name + "/device/driver"),
                     usb_at(directory + name + adapter)});
    }
  return all;
}

usb_interface usb_interface_at(const std::string& at, std::map<std::string, std::string>& names) {
  const auto number = [&](const char* file) {
    return std::strtoull(text_in(at + file).c_str(), nullptr, 16);
  };
  const auto class_key = "C " + text_in(at + "/bInterfaceClass");
  return {number("/bInterfaceNumber"),
          number("/bInterfaceClass"),
          number("/bInterfaceSubClass"),
          names[class_key],
          names[class_key + ":" + text_in(at + "/bInterfaceSubClass")],
          name_behind(at + "/driver"),
          driver_version_of(at)};
}

std::vector<usb_device> usb_in(const std::string& root) {
  auto names = names_of_ids(root + "/usr/share/misc/usb.ids");
  const auto folder = root + "/sys/bus/usb/devices";
  std::vector<usb_device> all;
  for (const auto& name : names_in(folder)) {
    const auto at = folder + "/" + name;
    const auto vendor = text_in(at + "/idVendor");
    if (vendor.empty() || text_in(at + "/bDeviceClass") == "09") continue;  // an interface, a hub
    auto& device = all.emplace_back(usb_at(at));
    if (device.vendor.empty()) device.vendor = names[vendor];
    if (device.product.empty()) device.product = names[vendor + ":" + device.product_id];
    for (const auto& entry : names_in(at))
      if (entry.starts_with(name + ":"))
        device.interfaces.push_back(usb_interface_at(at + "/" + entry, names));
  }
  return all;
}

}  // namespace

devices look_at_devices(const std::string& root) {
  devices all;
  all.pci = pci_in(root);
  for (const auto& d : all.pci)
    if (d.class_id.starts_with("02")) all.network.push_back(card_of(root, d));
  for (const auto& name : names_in(root + "/sys/class/net")) {
    const auto entry = root + "/sys/class/net/" + name;
    if (const auto card = usb_card_of(entry); !card.usb_address.empty())
      all.network.push_back({card, {port_at(entry, name)}});
  }
  // A name with a hyphen is a connector of a card.
  for (const auto& name : names_in(root + "/sys/class/drm", "card"))
    if (const auto card = usb_card_of(root + "/sys/class/drm/" + name);
        !card.usb_address.empty() && name.find('-') == name.npos)
      all.usb_displays.push_back(card);
  all.disks = disks_in(root);
  all.usb = usb_in(root);
  all.serial = serial_in(root);
  return all;
}

}  // namespace muster::host
