#include "actors/reconcile/passthrough_spec.hpp"

#include "actors/host/device_survey.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/passthrough.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/device_record.hpp"

#include <set>

namespace muster::instances {

namespace {

/// @param attached the paths of the device files that the container already has
std::vector<host::device_node> nodes_for_type(const host::device_survey& survey,
                                              const host_device& hardware, const std::string& type,
                                              const std::set<std::string>& attached) {
  auto all = survey.nodes_of(hardware);
  std::erase_if(all, [&](const host::device_node& node) {
    return type == "gpu" ? node.subsystem != "drm" && node.subsystem != "nvidia"
                         : (node.subsystem == "usb") != (type == "usb");
  });
  if (std::ranges::count(all, "nvidia", &host::device_node::subsystem) != 0)
    for (const char* shared :
         {"/dev/nvidiactl", "/dev/nvidia-modeset", "/dev/nvidia-uvm", "/dev/nvidia-uvm-tools"})
      all.push_back({shared, {}});
  // The probe cannot tell the container's own use of a disk from the host's.
  const bool is_attached =
      std::ranges::any_of(all, [&](const auto& node) { return attached.contains(node.path); });
  if (type != "gpu" && !(is_attached ? hardware.host_use : survey.probe_host_use(hardware)).empty())
    all.clear();
  return all;
}

}  // namespace

device_map selected_device_files(const state_view& s, const instance& row,
                                 const device_map& devices, const std::string& data_dir) {
  device_map files;
  if (is_machine(row) ||
      std::ranges::none_of(devices, [](const auto& named) { return is_passthrough(named.second); }))
    return files;
  std::set<std::string> claimed;
  for (const auto& other : s.referring<instance>(by_id(table::member, row.owner)))
    for (const auto& [address, name] : other.claims) claimed.insert(address);
  std::set<std::string> attached;
  if (const auto record =
          load_device_record(container_directory(data_dir, row.head.id) + devices_name))
    for (const auto& one : record->has.disks) attached.insert(one.path);
  const host::device_survey survey;
  for (const auto& hardware : survey.devices())
    for (const auto& [name, device] : devices) {
      if (!is_passthrough(device) || !selects(device, hardware) ||
          claimed.contains(hardware.address))
        continue;
      if (const auto controller = parse_pci_address(value_in(device, "pci"));
          controller && hardware.kind == "usb" && !survey.is_behind(hardware, *controller))
        continue;
      for (const auto& node :
           nodes_for_type(survey, hardware, value_in(device, "type"), attached)) {
        auto file_name = name + node.path;
        std::ranges::replace(file_name, '/', '.');
        auto& file =
            files[file_name] = {{"type", node.subsystem == "block" ? "unix-block" : "unix-char"},
                                {"path", node.path},
                                {"required", "false"}};
        for (const char* key : {"uid", "gid", "mode"}) file[key] = value_in(device, key);
      }
    }
  return files;
}

device_map claimed_host_devices(const state_view& s, const instance& row) {
  device_map all;
  if (row.claims.empty()) return all;
  const auto report = s.row<device_report>({}, {row.owner.value}).value_or(device_report{});
  auto devices = expand(s, row).devices;
  for (const auto& [address, name] : row.claims) {
    const auto usb = std::ranges::find(report.devices, address, &host_device::address);
    if (parse_pci_address(address))
      all[name + "/" + address] = {{"kind", "pci"}, {"address", address}};
    else if (usb != report.devices.end())  // a device gets a new number when it is plugged in again
      all[name + "/" + usb->number] = {
          {"kind", "usb"}, {"address", address}, {"number", usb->number}};
    if (parse_pci_address(address) && units::flag(value_in(devices[name], "firmware")) == false)
      all[name + "/" + address]["rom"] = "hidden";
  }
  return all;
}

}  // namespace muster::instances
