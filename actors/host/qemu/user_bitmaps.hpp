#pragma once
#include "actors/host/qemu/qmp.hpp"

/// The dirty bitmaps that users create on the disks of a running VM. They last as long as its QEMU
/// process.
namespace muster::instances::vms {

/// Separates these bitmaps from those of replicas and vaults.
constexpr const char* user_bitmap_prefix = "user/";

struct user_bitmap {
  std::string name;
  std::uint64_t granularity = 0;  ///< in bytes
  bool is_recording = true;
  std::uint64_t dirty_bytes = 0;
};

result<std::vector<user_bitmap>> user_bitmaps_of(qmp& qemu, const std::string& node);
/// Adds a bitmap to all block nodes at the same instant, or to none.
status add_user_bitmap(qmp& qemu, const std::vector<std::string>& nodes, const user_bitmap& added);
status remove_user_bitmap(qmp& qemu, const std::string& node, const std::string& name);

}  // namespace muster::instances::vms
