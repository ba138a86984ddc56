#include "tools/adopt/vmware.hpp"

#include "schemas/basic/text_rules.hpp"
#include "schemas/texts/saved_text.hpp"
#include "storage/identity.hpp"
#include "tools/adopt/source_hardware.hpp"

#include <sstream>

namespace muster::adopt {

namespace {

/// Parses the `key = "value"` lines of a .vmx file. Keys are converted to lower case.
string_map read_vmx(const std::string& text) {
  const auto trimmed = [](const std::string& part) {
    const auto first = part.find_first_not_of(" \t\r\"");
    return first == std::string::npos
               ? std::string{}
               : part.substr(first, part.find_last_not_of(" \t\r\"") - first + 1);
  };
  string_map all;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);)
    if (const auto is = line.find('='); is != std::string::npos && !line.starts_with('#'))
      all[text_rules::lower(trimmed(line.substr(0, is)))] = trimmed(line.substr(is + 1));
  return all;
}

/// Removes the keys "DEVICE.*" from `config`, and returns them without that prefix.
string_map extract_vmx_device(string_map& config, const std::string& device) {
  string_map own;
  for (auto at = config.lower_bound(device + ".");
       at != config.end() && at->first.starts_with(device + "."); at = config.erase(at))
    own[at->first.substr(device.size() + 1)] = at->second;
  return own;
}

/// Returns the names of the devices in a .vmx file: first the boot disk, if one is named, then the
/// devices on SCSI controllers, which usually hold the boot disk, then the others.
std::vector<std::string> vmx_devices(const string_map& config, const std::string& boot_disk) {
  std::vector<std::string> all;
  for (const auto& [key, value] : config)
    if (key.ends_with(".present")) all.push_back(key.substr(0, key.rfind('.')));
  std::stable_sort(all.begin(), all.end(), [&](const std::string& a, const std::string& b) {
    return std::tuple(a != boot_disk, !a.starts_with("scsi"), a.size()) <
           std::tuple(b != boot_disk, !b.starts_with("scsi"), b.size());
  });
  return all;
}

status add_vmx_device(const adopt_context& with, const std::string& name, string_map device,
                      const string_map& settings, import_plan& to, std::vector<disk_file>& disks) {
  const auto file = extract_key(device, "filename");
  const auto model = extract_key(device, "virtualdev");
  if (name.starts_with("ethernet")) {
    const auto fixed = extract_key(device, "address");
    const auto generated = extract_key(device, "generatedaddress");
    const bool is_static =
        text_rules::lower(extract_key(device, "addresstype", "static")) == "static";
    add_described_nic(to, extract_key(device, "networkname"),
                      generated.empty() || (is_static && !fixed.empty()) ? fixed : generated,
                      model.empty() ? "vlance" : model);
  } else if (name.find(':') != std::string::npos && has_extension(file, ".vmdk")) {
    auto disk = disk_beside(with, with.what, file, to);
    MUSTER_TRY(disk);
    disks.push_back(*std::move(disk));
    const auto controller = value_in(settings, name.substr(0, name.find(':')) + ".virtualdev");
    disks.back().bus = bus_for_controller(
        controller.empty() ? name.substr(0, name.find_first_of("0123456789")) : controller, name,
        to);
  } else {
    const bool is_controller =
        name.find(':') == name.npos &&
        (name.starts_with("scsi") || name.starts_with("sata") || name.starts_with("nvme"));
    if (!name.starts_with("pcibridge") && !is_controller)
      to.left_out.push_back("device " + name + " " + model + file);
    return ok();
  }
  device.erase("present");
  for (const auto& [key, value] : device) to.left_out.push_back(name + "." + key + ": " + value);
  return ok();
}

}  // namespace

result<disk_file> disk_beside(const adopt_context& with, const std::filesystem::path& descriptor,
                              const std::string& name, import_plan& of) {
  const auto file = descriptor.parent_path() / name;
  if (std::error_code none; name.find('/') != std::string::npos ||
                            !is_regular_file(std::filesystem::symlink_status(file, none)))
    return fail(errc::bad_request,
                "Cannot adopt " + with.what + ": its disk " + name +
                    " is not a regular file in the descriptor's directory; copy it there");
  return inspect_disk(with, file, of.left_out);
}

void add_described_nic(import_plan& to, const std::string& network, const std::string& hwaddr,
                       const std::string& model) {
  std::size_t n = 0;
  while (to.devices.contains("eth" + std::to_string(n))) ++n;
  const auto name = "eth" + std::to_string(n);
  auto& nic =
      to.devices[name] = {{"type", "nic"}, {"network", instance_name_for(network).substr(0, 15)}};
  if (!hwaddr.empty()) nic["hwaddr"] = text_rules::lower(hwaddr);
  set_nic_model(name, model, to);
}

status adopt_vmx(const adopt_context& with) {
  const auto text = storage::read_file(with.what, descriptor_bytes_max);
  MUSTER_TRY(text);
  auto config = read_vmx(texts::normalize_saved_text(*text));
  const auto name = extract_key(config, "displayname", std::filesystem::path(with.what).stem());
  import_plan one{instance_name_for(name), machine_type, extract_key(config, "annotation")};
  if (value_in(config, "guestos").starts_with("arm"))
    return fail(errc::bad_request, "Cannot adopt " + with.what +
                                       ": its architecture is ARM, and VMs run on x86_64 only");
  one.config["limits.cpu"] = extract_key(config, "numvcpus", "1");
  if (config.contains("memsize"))
    one.config["limits.memory"] = extract_key(config, "memsize") + "MiB";
  set_firmware(with, text_rules::lower(extract_key(config, "firmware")) == "efi", one);
  if (set_guest_system(value_in(config, "guestos"), one)) config.erase("guestos");
  const auto settings = config;
  std::vector<disk_file> disks;
  const auto boot_order = text_rules::lower(extract_key(config, "bios.hddorder"));
  for (const auto& device : vmx_devices(config, boot_order.substr(0, boot_order.find(','))))
    if (const auto own = extract_vmx_device(config, device);
        text_rules::lower(value_in(own, "present")) == "true")
      MUSTER_TRY(add_vmx_device(with, device, own, settings, one, disks));
  if (boot_order.empty()) put_boot_disk_first(disks);
  for (const char* about_file : {".encoding", "config.version", "virtualhw.version"})
    config.erase(about_file);
  for (const auto& [key, value] : config) one.left_out.push_back(key + ": " + value);
  return adopt_vm(with, std::move(one), disks);
}

}  // namespace muster::adopt
