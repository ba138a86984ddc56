#pragma once
#include "schemas/records.hpp"

/// Probes optional features of the kernel, liblxc and network cards, under Incus's names.
namespace muster::instances {

const string_map& kernel_features();
const string_map& lxc_features();
/// Returns an empty text if the driver reports no version.
std::string firmware_version_of(const std::string& interface);

}  // namespace muster::instances
