#include "tools/box/files/restic_command.hpp"

#include "storage/disk/descriptor.hpp"
#include "storage/driver_volumes/mount_points.hpp"
#include "storage/identity.hpp"
#include "storage/instances/arrivals.hpp"
#include "storage/write_error_watch.hpp"
#include "tools/box/files/external_program.hpp"
#include "tools/box/files/root.hpp"
#include "tools/box/files/sandbox.hpp"
#include "tools/box/files/sparse_writes.hpp"

#include <cstring>
#include <filesystem>
#include <list>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::instances {

namespace {

namespace fs = std::filesystem;

/// Creates restic's mount namespace. Later host mounts propagate into it, because a NAS may be
/// automounted.
status create_restic_namespace() {
  if (!storage::unshare_mounts(MS_SLAVE))
    return fail(errc::refused,
                std::string("vaults need a server that runs as root: ") + std::strerror(errno));
  const auto stage = fs::path(box::restic_files).parent_path();
  ::mkdir(stage.c_str(), 0700);
  MUSTER_TRY(mount_sandbox_root(stage));
  for (const char* directory : {box::restic_files, box::restic_secrets}) ::mkdir(directory, 0700);
  return ok();
}

status mount_for_restic(const std::string& from, const std::string& name, const id_range& owners) {
  const auto to = std::string(box::restic_files) + "/" + name;
  std::error_code failed;
  fs::create_directories(to, failed);
  return bind_unshifted(from, to, owners);
}

status mount_overlay_for_restic(const std::string& own, const std::string& below) {
  const auto view = std::string(box::restic_secrets) + "/../view";
  ::mkdir(view.c_str(), 0700);
  auto shown = mount_view(below, view, own, {});
  return shown ? mount_for_restic(view + "/rootfs", "rootfs", {}) : shown;
}

status mount_new_root(const container& c, const std::string& directory) {
  const auto above = fs::path(directory).parent_path().string();
  const auto probed = above + "/layout";
  ::mkdir(probed.c_str(), 0700);
  const auto how = c.is_machine() ? layout::copy : possible_layout(probed);
  MUSTER_TRY(how);
  const auto owners = *how == layout::overlay ? file_ids_of(c) : id_range{};
  MUSTER_TRY(owners);
  MUSTER_TRY(begin_staging(directory, owners->base));
  const auto root = directory + "/rootfs";
  if ((::mkdir(root.c_str(), 0755) != 0 && errno != EEXIST) ||
      ::chown(root.c_str(), owners->base, owners->base) != 0)
    return fail(errc::refused, "cannot create " + root + ": " + std::strerror(errno));
  return mount_for_restic(root, "rootfs", *owners);
}

status expose_files(const box::restic& request) {
  if (!request.new_root.empty()) MUSTER_TRY(mount_new_root(request.target, request.new_root));
  for (const auto& [name, directory] : request.destinations)
    MUSTER_TRY(mount_for_restic(directory, name, {}));
  for (const auto& [name, directory] : request.sources)
    MUSTER_TRY(name == "rootfs" && !request.lower.empty()
                   ? mount_overlay_for_restic(directory, request.lower)
                   : mount_for_restic(directory, name, {}));
  for (const auto& [directory, files] :
       {std::pair{box::restic_files, &request.texts}, {box::restic_secrets, &request.secrets}})
    for (const auto& [name, text] : *files)
      MUSTER_TRY(storage::write_file_durably(directory + ("/" + name), text, 0600));
  return ok();
}

}  // namespace

status run_restic(const box::restic& request, const std::function<status()>& afterwards) {
  MUSTER_TRY(create_restic_namespace());
  MUSTER_TRY(expose_files(request));
  external_program restic{
      request.arguments, request.environment, {request.new_root, request.written}};
  restic.command.insert(restic.command.begin(), "restic");
  std::erase(restic.written, "");
  for (const auto& [name, directory] : request.destinations) restic.written.push_back(directory);
  const std::list<storage::write_error_watch> disks(restic.written.begin(), restic.written.end());
  if (::chdir(box::restic_files) != 0)
    return fail(errc::refused, "restic has no working directory");
  restic.discards_output = request.discards_output;
  std::optional<sparse_writes> sparse;
  if (request.is_sparse) sparse.emplace();
  MUSTER_TRY(run_external(std::move(restic)));
  MUSTER_TRY(afterwards());
  for (const auto& disk : disks) MUSTER_TRY(disk.sync());
  return ok();
}

}  // namespace muster::instances
