#pragma once
#include "tools/adopt/disks.hpp"

#include <filesystem>

/// What OVF descriptors and VMware's .vmx files have in common.
namespace muster::adopt {

/// The maximum size of a descriptor.
constexpr std::size_t descriptor_bytes_max = 1U << 20;

/// Inspects a disk that a descriptor names. It must be a regular file beside the descriptor.
result<disk_file> disk_beside(const adopt_context& with, const std::filesystem::path& descriptor,
                              const std::string& name, import_plan& of);
/// Adds a NIC on the network of that name. Any model but virtio is listed as left out.
void add_described_nic(import_plan& to, const std::string& network, const std::string& hwaddr,
                       const std::string& model);

}  // namespace muster::adopt
