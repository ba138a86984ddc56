#include "actors/instances/trees/restic_command.hpp"

#include "actors/instances/box/external_program.hpp"
#include "actors/instances/box/sandbox.hpp"
#include "actors/instances/lxc/lxc_config.hpp"
#include "actors/instances/travel/parcel.hpp"
#include "actors/instances/trees/sparse_writes.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"
#include "storage/write_error_watch.hpp"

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
  if (::unshare(CLONE_NEWNS) != 0 || ::mount("", "/", nullptr, MS_REC | MS_SLAVE, nullptr) != 0)
    return fail(errc::refused,
                std::string("vaults need a server that runs as root: ") + std::strerror(errno));
  const auto stage = fs::path(restic_files).parent_path();
  ::mkdir(stage.c_str(), 0700);
  if (auto begun = mount_sandbox_root(stage); !begun) return begun;
  for (const char* directory : {restic_files, restic_secrets}) ::mkdir(directory, 0700);
  return ok();
}

status mount_for_restic(const std::string& from, const std::string& name, const id_range& owners) {
  const auto to = std::string(restic_files) + "/" + name;
  std::error_code failed;
  fs::create_directories(to, failed);
  return bind_unshifted(from, to, owners);
}

status mount_overlay_for_restic(const std::string& own, const std::string& below) {
  const auto view = std::string(restic_secrets) + "/../view";
  ::mkdir(view.c_str(), 0700);
  auto shown = mount_view(below, view, own, {});
  return shown ? mount_for_restic(view + "/rootfs", "rootfs", {}) : shown;
}

status mount_new_root(const container& c, const std::string& directory) {
  const auto above = fs::path(directory).parent_path().string();
  const auto probed = above + "/layout";
  ::mkdir(probed.c_str(), 0700);
  const auto how = c.is_machine ? layout::copy : possible_layout(probed);
  if (!how) return how.error();
  const auto owners = *how == layout::overlay ? file_ids_of(c) : id_range{};
  if (!owners) return owners.error();
  if (auto begun = begin_gathering(directory, *owners); !begun) return begun;
  const auto root = directory + "/rootfs";
  if ((::mkdir(root.c_str(), 0755) != 0 && errno != EEXIST) ||
      ::chown(root.c_str(), owners->base, owners->base) != 0)
    return fail(errc::refused, "cannot create " + root + ": " + std::strerror(errno));
  return mount_for_restic(root, "rootfs", *owners);
}

status apply_restic_option(const helper_wish& w, const std::string& option,
                           const std::string& value) {
  const auto name = option.substr(option.find(':') + 1);
  if (option == "root") return mount_new_root(w.what, value);
  if (option == "show:rootfs" && !w.option("below").empty())
    return mount_overlay_for_restic(value, w.option("below"));
  if (option.starts_with("show:") || option.starts_with("fill:"))
    return mount_for_restic(value, name, {});
  if (!option.starts_with("text:") && !option.starts_with("secret:")) return ok();
  const std::string directory = option.starts_with("text:") ? restic_files : restic_secrets;
  return storage::write_file_durably(directory + "/" + name, value, 0600);
}

}  // namespace

status run_restic(const helper_wish& w) {
  if (auto begun = create_restic_namespace(); !begun) return begun;
  external_program restic{w.command, w.environment};
  restic.command.insert(restic.command.begin(), "restic");
  std::list<storage::write_error_watch> disks;
  for (const auto& [option, value] : w.options) {
    if (auto laid = apply_restic_option(w, option, value); !laid) return laid;
    if (option != "root" && option != "written" && !option.starts_with("fill:")) continue;
    restic.written.push_back(value);
    disks.emplace_back(value);
  }
  if (::chdir(restic_files) != 0) return fail(errc::refused, "restic has no working directory");
  restic.discards_output = w.options.contains("discard");
  std::optional<sparse_writes> sparse;
  if (w.options.contains("sparse")) sparse.emplace();
  auto done = run_external(std::move(restic));
  for (const auto& disk : disks)
    if (done) done = disk.sync();
  return done;
}

}  // namespace muster::instances
