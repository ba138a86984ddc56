#include "tools/box/oci/registry_commands.hpp"

#include "storage/disk/descriptor.hpp"
#include "storage/images/image_writer.hpp"
#include "tools/box/files/external_program.hpp"
#include "tools/box/files/pack.hpp"
#include "tools/box/files/sandbox.hpp"

#include <fcntl.h>
#include <filesystem>
#include <unistd.h>

namespace muster::instances {

status run_skopeo(const box::skopeo& request) {
  external_program skopeo{request.arguments, request.environment, {request.written}};
  skopeo.bytes_max = request.bytes_max;
  skopeo.command.insert(skopeo.command.begin(), "skopeo");
  return run_external(std::move(skopeo));
}

status run_umoci(const box::umoci& request) {
  if (auto alone = begin_alone(); !alone) return alone;
  const auto directory = request.directory;
  std::error_code failed;
  std::filesystem::create_directories(directory + "/oci/blobs", failed);
  const auto blobs = copy_mount(request.blobs, {false, true});
  if (!blobs) return blobs.error();
  if (auto laid = place_mount(*blobs, directory + "/oci/blobs"); !laid) return laid;
  const auto files = copy_mount(directory, {true});
  if (!files) return files.error();
  const storage::descriptor processes(::open("/proc", O_PATH | O_CLOEXEC));
  if (auto begun = mount_sandbox_root(directory); !begun) return begun;
  if (auto hidden = enter_sandbox(directory, *files, "/files"); !hidden) return hidden;
  if (auto closed = remount_noexec_nodev("/files", false); !closed) return closed;
  external_program umoci{request.arguments, {}, {"/files"}, processes.fd, request.bytes_max};
  umoci.command.insert(umoci.command.begin(), "umoci");
  return run_external(std::move(umoci));
}

status pack_bundle(const box::pack_bundle& request) {
  auto out = storage::image_writer::begin(STDOUT_FILENO, "none");
  if (!out) return out.error();
  for (const auto& [name, text] :
       {std::pair{"metadata.yaml", &request.metadata}, {"config.json", &request.config}})
    if (auto added = out->add_file(name, *text); !added) return added;
  const storage::descriptor root(
      ::open(request.root.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  if (::fchdir(root.fd) != 0 || ::chroot(".") != 0)
    return fail(errc::bad_request, "the image's root is not a directory");
  std::error_code ignored;  // if a directory cannot be created, the application reports that later
  for (const auto& directory : request.directories)
    std::filesystem::create_directories(directory, ignored);
  const auto added = out->add_tree("rootfs");
  return added ? out->finish() : added;
}

}  // namespace muster::instances
