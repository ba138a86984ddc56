#pragma once
#include "http/config/keys.hpp"
#include "schemas/tables.hpp"

/// The keys of the device types gpu, pci, usb and unix-hotplug.
namespace muster::http {

std::vector<config_key> passthrough_keys(std::string_view type);

/// Returns which key a device lacks to select its hardware; empty if it lacks none.
std::string missing_selector(const string_map& device);

}  // namespace muster::http
