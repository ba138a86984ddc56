#include "schemas/passthrough.hpp"

#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"

namespace muster {

bool is_passthrough(const string_map& device) {
  const auto type = value_in(device, "type");
  return selects_pci(device) || type == "usb" || type == "unix-hotplug";
}

bool selects_pci(const string_map& device) {
  const auto type = value_in(device, "type");
  return type == "gpu" || type == "pci";
}

bool is_required_hardware(const string_map& device) {
  return selects_pci(device) || units::is_true(value_in(device, "required"));
}

std::optional<std::string> parse_pci_address(std::string_view text) {
  // Devices behind Intel VMD have a domain of five digits.
  const std::string_view form = text.find(':') == 5 ? "00000:00:00.0" : "0000:00:00.0";
  auto address = text_rules::lower(std::string(text));
  if (address.find(':') == address.rfind(':')) address.insert(0, "0000:");
  if (address.size() != form.size() || address.back() > '7') return std::nullopt;
  for (std::size_t i = 0; i < form.size(); ++i)
    if (form[i] == '0' ? std::string_view("0123456789abcdef").find(address[i]) == form.npos
                       : address[i] != form[i])
      return std::nullopt;
  return address;
}

bool selects(const string_map& device, const host_device& candidate) {
  const auto allows = [&](const char* key, const auto& parse, const std::string& actual) {
    const auto wanted = value_in(device, key);
    return wanted.empty() || parse(wanted) == parse(actual);
  };
  const auto as_id = [](const std::string& text) { return text_rules::lower(text); };
  const auto as_number = [](const std::string& text) { return units::number(text); };
  const auto slash = candidate.number.find('/');
  const bool has_kind = value_in(device, "type") == "gpu"
                            ? candidate.kind == "gpu"
                            : selects_pci(device) == (candidate.kind != "usb");
  return has_kind && allows("vendorid", as_id, candidate.vendor_id) &&
         allows("productid", as_id, candidate.product_id) &&
         allows("serial", std::identity{}, candidate.serial) &&
         allows("address", parse_pci_address, candidate.address) &&
         (candidate.kind == "usb" || allows("pci", parse_pci_address, candidate.address)) &&
         allows("id", as_number, candidate.number) &&
         allows("busnum", as_number, candidate.number.substr(0, slash)) &&
         allows("devnum", as_number, candidate.number.substr(slash + 1));
}

device_request device_request_of(const state_view& s, const instance& row) {
  device_request request{expand(s, row).devices, is_machine(row)};
  std::erase_if(request.devices, [](const auto& named) {
    return !is_passthrough(named.second) ||
           units::flag(value_in(named.second, "attached")) == false;
  });
  return request;
}

}  // namespace muster
