#include "tools/box/qemu/vm_commands.hpp"

#include "actors/host/qemu/hardware_file.hpp"
#include "actors/host/qemu/running_vm.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "storage/instances/vm_files.hpp"
#include "storage/sizes/counted_folder.hpp"
#include "tools/box/files/copy_tree.hpp"
#include "tools/box/files/root.hpp"
#include "tools/box/qemu/cdroms.hpp"
#include "tools/box/qemu/disk_copies.hpp"
#include "tools/box/qemu/disk_files.hpp"
#include "tools/box/qemu/lifecycle.hpp"
#include "tools/box/qemu/saved_state.hpp"

#include <filesystem>
#include <sys/stat.h>

namespace muster::instances::vms {

status make_first_tree(const virtual_machine& c) {
  const auto image = unpacked_directory(c.data_dir, pool_of(c.data_dir, c.id), c.image) + "/rootfs";
  const auto bytes = root_disk_bytes(c.vm());
  std::error_code none;
  const auto has = std::filesystem::file_size(image + root_name, none);
  if (!none && has_root_disk_size(c.vm()) && has > bytes)
    return fail(errc::bad_request, "the disk of the image has " + std::to_string(has >> 20) +
                                       " MiB: set the root disk to at least that size");
  MUSTER_TRY(c.tree.empty() ? copy_files(c, report_progress)
                            : begin_tree(c, layout::copy, report_progress));
  if (c.image == no_image && !path_exists(files_of(c) + root_name))
    MUSTER_TRY(storage::write_file_durably(files_of(c) + root_name, ""));
  return grow_root(files_of(c), bytes);
}

status copy_vm_tree(const box::copy_root& request) {
  virtual_machine c(request.target);
  const auto directory = container_directory(c.data_dir, c.id);
  const auto above = request.into.empty() ? directory : request.into;
  const auto to = request.to.empty() ? "" : above + "/" + request.to;
  if (path_exists(to)) return fail(errc::refused, to + " already exists");
  std::error_code failed;
  std::filesystem::create_directory(std::filesystem::path(to).parent_path(), failed);
  const auto& volumes = request.volumes;
  if (request.from.empty() && qemu_of(c))
    return copy_running_disks(c, to, volumes, request.with_memory, report_progress);
  if (request.with_memory)
    return fail(errc::refused, "The instance has stopped, so its memory cannot be saved");
  if (auto done = copy_idle_volumes(volumes, report_progress); !done || to.empty()) return done;
  if (!request.from.empty()) c.tree = request.from;
  auto copied = storage::try_clone(directory + "/" + tree_name(c, layout::copy), to);
  if (!copied) {
    const auto files = begin_files(to);
    copied = files ? copy_tree(files_of(c), *files, report_progress) : files.error();
  }
  if (!*copied || !request.from.empty()) return *copied;
  // The memory of a stopped VM holds secrets, and no copy can continue from it.
  std::filesystem::remove_all(files_in(to) + saved_state_name, failed);
  return failed ? fail(errc::refused,
                       "cannot remove the saved memory from " + to + ": " + failed.message())
                : ok();
}

status prepare_live_move_files(const box::prepare_live_move& request) {
  const auto directory = container_directory(request.target.data_dir, request.target.id);
  const auto files = create_vm_tree(directory + "/" + request.to, files_of(request.target));
  MUSTER_TRY(files);
  const auto ahead = *files + precopy_directory_name;
  const auto described = describe_running_vm(virtual_machine(request.target), ahead, false);
  return described ? storage::write_passing_file(ahead + moved_volumes_name, request.volumes)
                   : described;
}

status publish_vm(const box::publish& request) {
  if (!request.is_snapshot && qemu_of(request.target))
    return fail(errc::refused, "Cannot export a running instance as an image");
  return pack_vm_image(request);
}

status clean_up_before_removal(const virtual_machine& c) {
  if (is_of_another(c)) return ok();
  if (qemu_of(c)) return fail(errc::refused, "The instance is running");
  kill_incoming(container_directory(c.data_dir, c.id));
  return clean_up_vm(c);
}

}  // namespace muster::instances::vms
