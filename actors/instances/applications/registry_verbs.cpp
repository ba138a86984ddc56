#include "actors/instances/applications/registry_verbs.hpp"

#include "actors/instances/box/outside_program.hpp"
#include "actors/instances/box/seclusion.hpp"
#include "actors/instances/trees/pack.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/images/image_writer.hpp"

#include <fcntl.h>
#include <filesystem>
#include <unistd.h>

namespace muster::instances {

status run_skopeo(const helper_wish& w) {
  outside_program skopeo{w.command, w.environment, {w.option("written")}};
  skopeo.bytes_max = units::number(w.option("bytes_max")).value_or(0);
  skopeo.command.insert(skopeo.command.begin(), "skopeo");
  return run_outside(std::move(skopeo));
}

status run_umoci(const helper_wish& w) {
  if (auto alone = begin_alone(); !alone) return alone;
  const auto folder = w.option("folder");
  std::error_code failed;
  std::filesystem::create_directories(folder + "/oci/blobs", failed);
  const auto blobs = copy_mount(w.option("blobs"), {false, true});
  if (!blobs) return blobs.error();
  if (auto laid = place_mount(*blobs, folder + "/oci/blobs"); !laid) return laid;
  const auto files = copy_mount(folder, {true});
  if (!files) return files.error();
  const storage::descriptor processes(::open("/proc", O_PATH | O_CLOEXEC));
  if (auto begun = begin_stage(folder); !begun) return begun;
  if (auto hidden = hide_the_rest(folder, *files, "/files"); !hidden) return hidden;
  if (auto closed = be_only_data("/files", false); !closed) return closed;
  outside_program umoci{
      w.command, {}, {"/files"}, processes.fd, units::number(w.option("bytes_max")).value_or(0)};
  umoci.command.insert(umoci.command.begin(), "umoci");
  return run_outside(std::move(umoci));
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
  std::error_code ignored;  // the program reports a missing directory
  for (const auto& folder : w.command) std::filesystem::create_directories(folder, ignored);
  const auto added = out->add_tree("rootfs");
  return added ? out->finish() : added;
}

}  // namespace muster::instances
