#include "http/config/passthrough_keys.hpp"

#include "schemas/passthrough.hpp"

namespace muster::http {

namespace {

bool is_hardware_id(std::string_view value) {
  return value.size() == 4 && value.find_first_not_of("0123456789abcdefABCDEF") == value.npos;
}

constexpr value_kind hardware_id{"string", is_hardware_id};
constexpr value_kind pci_address{
    "string", [](std::string_view value) { return parse_pci_address(value).has_value(); }};
constexpr value_kind gpu_type{"string", [](std::string_view value) { return value == "physical"; }};

}  // namespace

std::vector<config_key> passthrough_keys(std::string_view type) {
  using namespace key_columns;
  std::vector<config_key> all{{"vendorid", hardware_id, acts, harmless, guarded,
                               "Vendor id of the hardware: four hexadecimal digits"},
                              {"productid", hardware_id, acts, harmless, guarded,
                               "Product id of the hardware: four hexadecimal digits"}};
  const auto add = [&](const char* name, value_kind kind, const char* about,
                       const char* otherwise = "") {
    all.emplace_back(name, kind, acts, harmless, guarded, about, otherwise);
  };
  if (type == "pci") {
    all.emplace_back("firmware", values::flag, start, harmless, guarded,
                     "Whether the VM sees the device's option ROM", "true");
    add("address", pci_address, "PCI address, such as 0000:01:00.0");
    return all;
  }
  if (type == "gpu") {
    add("gputype", gpu_type, "Only physical is supported", "physical");
    add("id", values::count, "Number of the DRM card");
    add("pci", pci_address, "PCI address, such as 0000:01:00.0");
  } else {
    add("serial", values::any, "Serial number of the USB device");
    add("required", values::flag, "Whether the instance fails to start if the device is missing",
        "false");
  }
  if (type == "unix-hotplug") add("pci", pci_address, "PCI address of the USB controller");
  if (type == "usb") {
    add("attached", values::flag, "Whether the device is plugged into the instance", "true");
    add("busnum", values::count, "Number of the USB bus");
    add("devnum", values::count, "Number of the device on its bus");
  }
  add("uid", values::count, "Owner of the device files in a container", "0");
  add("gid", values::count, "Group of the device files in a container", "0");
  add("mode", values::mode, "Mode of the device files in a container", "0660");
  return all;
}

std::string missing_selector(const string_map& device) {
  const auto type = value_in(device, "type");
  const auto has = [&](const char* key) { return !value_in(device, key).empty(); };
  if (type == "pci" && has("vendorid") != has("productid"))
    return R"("vendorid" and "productid" must be set together)";
  if (type == "pci" && !has("address") && !has("vendorid"))
    return R"("address" is needed, or "vendorid" and "productid")";
  if (type == "unix-hotplug" && !has("vendorid") && !has("productid") && !has("pci"))
    return R"("vendorid" or "productid" is needed, or "pci")";
  if (type == "unix-hotplug" && has("pci") && is_required_hardware(device))
    return R"("required" cannot be combined with "pci", because members do not report USB controllers to the scheduler)";
  return {};
}

}  // namespace muster::http
