#pragma once
#include "tools/adopt/disks.hpp"

#include <filesystem>

/// Functions that the importers of OVF descriptors and of VMware's .vmx files share.
namespace muster::adopt {

/// The maximum size of an OVF descriptor or .vmx file.
constexpr std::size_t descriptor_bytes_max = 1U << 20;

/// Inspects a disk that an OVF or .vmx file names. The disk must be a regular file in the same
/// directory as that file.
result<disk_file> disk_beside(const adopt_context& with, const std::filesystem::path& descriptor,
                              const std::string& name, import_plan& of);
/// Adds a NIC on `network` to the plan.
void add_described_nic(import_plan& to, const std::string& network, const std::string& hwaddr,
                       const std::string& model);

}  // namespace muster::adopt
