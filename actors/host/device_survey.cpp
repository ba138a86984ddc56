#include "actors/host/device_survey.hpp"

#include "actors/host/tree.hpp"
#include "schemas/basic/text_rules.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <fcntl.h>
#include <filesystem>
#include <set>
#include <sstream>
#include <sys/stat.h>

namespace muster::host {

namespace {

/// Returns where a link in sysfs leads, relative to /sys.
std::string sysfs_target(const std::string& link) {
  std::error_code gone;
  const auto target = std::filesystem::read_symlink(link, gone).string();
  return target.substr(std::min(target.find("devices/"), target.size()));
}

/// Returns the path below /dev of the device file for a sysfs directory; empty if there is none.
std::string node_name(const std::string& directory) {
  constexpr std::string_view label = "DEVNAME=";
  const auto text = text_in(directory + "/uevent");
  const auto at = text.find(label);
  return at == text.npos ? ""
                         : text.substr(at + label.size(), text.find('\n', at) - at - label.size());
}

std::string hex_digits_in(const std::string& path) {
  const auto text = text_in(path);
  return text.starts_with("0x") ? text.substr(2) : text;
}

/// Returns the type and number of a device file, which identify it under any path.
std::optional<std::pair<mode_t, dev_t>> node_identity(const std::string& path) {
  struct stat about{};
  if (::stat(path.c_str(), &about) != 0 || about.st_rdev == 0) return std::nullopt;
  return std::pair<mode_t, dev_t>(about.st_mode & S_IFMT, about.st_rdev);
}

/// sysfs hides an interface in another network namespace, but still shows its parent directory.
bool has_hidden_interface(const std::string& directory) {
  std::error_code missing;
  return std::filesystem::is_directory(directory + "/net", missing) &&
         names_in(directory + "/net").empty();
}

}  // namespace

device_survey::device_survey(std::string root) : root_(std::move(root)) {
  constexpr std::size_t table_bytes_max = 64U << 20;
  for (const char* index : {"/sys/dev/block/", "/sys/dev/char/", "/sys/class/net/"})
    for (const auto& name : names_in(root_ + index))
      if (auto target = sysfs_target(root_ + index + name); !target.starts_with("devices/virtual/"))
        entries_.push_back(std::move(target));
  for (const char* table : {"/proc/self/mountinfo", "/proc/swaps"})
    if (const auto text = storage::read_file(root_ + table, table_bytes_max))
      mounts_and_swaps_ += *text;
    else if (std::string_view(table) != "/proc/swaps" || text.error().code != errc::not_found)
      unreadable_table_ = table;  // a kernel without support for swap has no /proc/swaps
}

std::string device_survey::directory_of(const host_device& device) const {
  return root_ + (device.kind == "usb" ? "/sys/bus/usb/devices/" : "/sys/bus/pci/devices/") +
         device.address;
}

bool device_survey::is_behind(const host_device& device, const std::string& pci_address) const {
  return sysfs_target(directory_of(device)).find("/" + pci_address + "/") != std::string::npos;
}

std::vector<std::string> device_survey::entries_of(const host_device& device) const {
  const auto own = sysfs_target(directory_of(device));
  std::vector<std::string> all;
  for (const auto& entry : entries_) {
    if (own.empty() || (entry != own && !entry.starts_with(own + "/"))) continue;
    all.push_back(root_ + "/sys/" + entry);
    if (name_behind(all.back() + "/subsystem") != "nvme") continue;
    // With NVMe multipath, the path nvme0c1n1 of a controller belongs to the virtual disk nvme0n1.
    for (auto name : names_in(all.back(), "nvme")) {
      const auto controller = name.find('c');
      if (controller == name.npos) continue;
      const auto disk =
          root_ + "/sys/block/" + name.erase(controller, name.rfind('n') - controller);
      all.push_back(disk);
      for (const auto& partition : names_in(disk, name + "p"))
        all.push_back(disk + "/" + partition);
    }
  }
  return all;
}

std::vector<device_node> device_survey::nodes_of(const host_device& device) const {
  std::vector<device_node> all;
  for (const auto& entry : entries_of(device))
    if (const auto name = node_name(entry); !name.empty())
      all.push_back({"/dev/" + name, name_behind(entry + "/subsystem")});
  // NVIDIA's own driver does not list its device file in sysfs.
  constexpr std::string_view label = "Device Minor:";
  const auto text = text_in(root_ + "/proc/driver/nvidia/gpus/" + device.address + "/information");
  const auto at = text.find(label);
  if (unsigned number = 0;
      at != text.npos && std::istringstream(text.substr(at + label.size())) >> number)
    all.push_back({"/dev/nvidia" + std::to_string(number), "nvidia"});
  return all;
}

std::string device_survey::host_use_of(const host_device& device) const {
  const auto is_listed = [&](const std::string& text) {
    return mounts_and_swaps_.find(text) != std::string::npos;
  };
  for (const auto& entry : entries_of(device)) {
    const auto name = entry.substr(entry.rfind('/') + 1);
    const auto subsystem = name_behind(entry + "/subsystem");
    if (subsystem == "net" &&
        (std::strtoul(text_in(entry + "/flags").c_str(), nullptr, 16) & 1U) != 0)
      return "interface " + name + " is up";
    if (subsystem != "block") continue;
    if (!unreadable_table_.empty())
      return "disk " + name + " may be in use, because " + unreadable_table_ + " cannot be read";
    if (is_listed(" " + text_in(entry + "/dev") + " ") || is_listed("/dev/" + name + " "))
      return "disk " + name + " is mounted or used for swap";
    if (const auto holders = names_in(entry + "/holders"); !holders.empty())
      return "disk " + name + " is part of " + holders.front();
  }
  const auto own = directory_of(device);
  auto parts = names_in(own, device.kind == "usb" ? device.address + ":" : "virtio");
  parts.emplace_back(".");
  if (std::ranges::any_of(
          parts, [&](const std::string& part) { return has_hidden_interface(own + "/" + part); }))
    return "its interface is in a container";
  if (number_in(own + "/sriov_numvfs") != 0) return "it provides virtual functions";
  if (hex_digits_in(own + "/class").starts_with("06")) return "it is part of the chipset";
  return text_in(own + "/boot_vga") == "1" && name_behind(own + "/driver") != "vfio-pci"
             ? "it shows the console"
             : "";
}

std::string device_survey::probe_host_use(const host_device& device) const {
  if (!device.host_use.empty()) return device.host_use;
  for (const auto& node : nodes_of(device)) {
    if (node.subsystem != "block") continue;
    const storage::descriptor disk(
        ::open((root_ + node.path).c_str(), O_RDONLY | O_EXCL | O_NONBLOCK | O_CLOEXEC));
    if (disk.fd < 0 && errno == EBUSY) return "disk " + node.path + " is busy";
  }
  return {};
}

std::string device_survey::probe_any_use(const host_device& device) const {
  if (auto use = probe_host_use(device); !use.empty()) return use;
  std::set<std::pair<mode_t, dev_t>> own;
  // systemd-logind keeps all input devices with a power key open.
  for (const auto& node : nodes_of(device))
    if (const auto identity = node_identity(root_ + node.path);
        identity && node.subsystem != "input")
      own.insert(*identity);
  for (const auto& pid : own.empty() ? std::vector<std::string>{} : names_in("/proc"))
    for (const auto& number : names_in("/proc/" + pid + "/fd")) {
      std::error_code closed;
      const auto link = "/proc/" + pid + "/fd/" + number;
      const auto path = std::filesystem::read_symlink(link, closed).string();
      // Other files may be on a network file system that does not answer.
      if (const auto identity = path.starts_with("/dev/") ? node_identity(link) : std::nullopt;
          identity && own.contains(*identity))
        return "process " + pid + " has " + (text_rules::is_line(path) ? path : "a device file") +
               " open";
    }
  return {};
}

host_device device_survey::read_pci(const std::string& address) const {
  const auto at = root_ + "/sys/bus/pci/devices/" + address;
  host_device one{hex_digits_in(at + "/class").starts_with("03") ? "gpu" : "pci", address,
                  hex_digits_in(at + "/vendor"), hex_digits_in(at + "/device")};
  one.iommu_group = name_behind(at + "/iommu_group");
  constexpr std::string_view card = "/dev/dri/card";
  for (const auto& node : one.kind == "gpu" ? nodes_of(one) : std::vector<device_node>{})
    if (node.path.starts_with(card)) one.number = node.path.substr(card.size());
  return one;
}

std::vector<host_device> device_survey::devices() const {
  constexpr std::string_view usb_files = "bus/usb/";
  std::vector<host_device> all;
  for (const auto& address : names_in(root_ + "/sys/bus/usb/devices")) {
    const auto at = root_ + "/sys/bus/usb/devices/" + address;
    const auto node = node_name(at);
    if (!node.starts_with(usb_files) || text_in(at + "/bDeviceClass") == "09") continue;
    const auto serial = text_in(at + "/serial");
    all.push_back({"usb", address, text_in(at + "/idVendor"), text_in(at + "/idProduct"),
                   text_rules::is_line(serial) ? serial : "", node.substr(usb_files.size())});
  }
  for (const auto& address : names_in(root_ + "/sys/bus/pci/devices"))
    if (!hex_digits_in(root_ + "/sys/bus/pci/devices/" + address + "/class").starts_with("0604"))
      all.push_back(read_pci(address));
  std::stable_partition(all.begin(), all.end(),
                        [](const host_device& one) { return one.kind != "pci"; });
  all.resize(std::min(all.size(), devices_max));
  for (auto& one : all) one.host_use = host_use_of(one);
  return all;
}

std::uint64_t device_event_count() { return number_in("/sys/kernel/uevent_seqnum"); }

}  // namespace muster::host
