#include "actors/instances/vms/vm_disks.hpp"

#include "actors/host/process/box_client.hpp"
#include "actors/host/qemu/qmp.hpp"
#include "storage/instances/vm_files.hpp"

#include <sys/stat.h>

namespace muster::instances::vms {

status check_kvm(const std::string& data_dir) {
  return box::run(box::probe_kvm{data_dir}, std::chrono::seconds(30));
}

status copy_disks(const container& c, const std::string& to, const std::string& into,
                  const box::name_pairs& volumes, bool with_memory) {
  return box::run_into(box::copy_root{c, {}, to, into, volumes, with_memory},
                       std::chrono::minutes(2));
}

result<container_lock> lock_volume(const std::string& directory, const std::string& name) {
  std::optional<container_lock> held;
  const auto is_taken = [&]() -> result<bool> {
    auto lock = container_lock::take(directory, container_lock::when_held::refuse);
    if (!lock) return lock.error().code == errc::busy ? result<bool>(false) : lock.error();
    held.emplace(*std::move(lock));
    return true;
  };
  const auto taken =
      wait_until(is_taken, std::chrono::seconds(30),
                 "Storage volume \"" + name + "\" is busy with another operation: try again");
  if (!held) return taken.error();
  return *std::move(held);
}

std::optional<disk_bytes> root_disk_size(const container& c) {
  struct stat about{};
  if (::stat((files_of(c) + root_name).c_str(), &about) != 0) return std::nullopt;
  return disk_bytes{static_cast<std::uint64_t>(about.st_blocks) * S_BLKSIZE,
                    static_cast<std::uint64_t>(about.st_size)};
}

}  // namespace muster::instances::vms
