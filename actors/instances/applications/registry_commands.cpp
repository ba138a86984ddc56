#include "actors/instances/applications/registry_commands.hpp"

#include "actors/instances/box/external_program.hpp"
#include "actors/instances/box/sandbox.hpp"
#include "actors/instances/trees/pack.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/images/image_writer.hpp"

#include <fcntl.h>
#include <filesystem>
#include <unistd.h>

namespace muster::instances {

status run_skopeo(const helper_wish& w) {
  external_program skopeo{w.command, w.environment, {w.option("written")}};
  skopeo.bytes_max = units::number(w.option("bytes_max")).value_or(0);
  skopeo.command.insert(skopeo.command.begin(), "skopeo");
  return run_external(std::move(skopeo));
}

status run_umoci(const helper_wish& w) {
  if (auto alone = begin_alone(); !alone) return alone;
  const auto directory = w.option("folder");
  std::error_code failed;
  std::filesystem::create_directories(directory + "/oci/blobs", failed);
  const auto blobs = copy_mount(w.option("blobs"), {false, true});
  if (!blobs) return blobs.error();
  if (auto laid = place_mount(*blobs, directory + "/oci/blobs"); !laid) return laid;
  const auto files = copy_mount(directory, {true});
  if (!files) return files.error();
  const storage::descriptor processes(::open("/proc", O_PATH | O_CLOEXEC));
  if (auto begun = mount_sandbox_root(directory); !begun) return begun;
  if (auto hidden = enter_sandbox(directory, *files, "/files"); !hidden) return hidden;
  if (auto closed = remount_noexec_nodev("/files", false); !closed) return closed;
  external_program umoci{
      w.command, {}, {"/files"}, processes.fd, units::number(w.option("bytes_max")).value_or(0)};
  umoci.command.insert(umoci.command.begin(), "umoci");
  return run_external(std::move(umoci));
}

status pack_bundle(const helper_wish& w) {
  auto out = storage::image_writer::begin(STDOUT_FILENO, "none");
  if (!out) return out.error();
  for (const auto& [name, option] :
       {std::pair{"metadata.yaml", "metadata"}, {"config.json", "config"}})
    if (auto added = out->add_file(name, w.option(option)); !added) return added;
  const storage::descriptor root(
      ::open(w.option("folder").c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  if (::fchdir(root.fd) != 0 || ::chroot(".") != 0)
    return fail(errc::bad_request, "the image's root is not a directory");
  std::error_code ignored;  // if a directory cannot be created, the application reports that later
  for (const auto& directory : w.command) std::filesystem::create_directories(directory, ignored);
  const auto added = out->add_tree("rootfs");
  return added ? out->finish() : added;
}

}  // namespace muster::instances
