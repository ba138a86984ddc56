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
  MUSTER_TRY(begin_alone());
  const auto directory = request.directory;
  std::error_code failed;
  std::filesystem::create_directories(directory + "/oci/blobs", failed);
  const auto blobs = copy_mount(request.blobs, {false, true});
  MUSTER_TRY(blobs);
  MUSTER_TRY(place_mount(*blobs, directory + "/oci/blobs"));
  const auto files = copy_mount(directory, {true});
  MUSTER_TRY(files);
  const storage::descriptor processes(::open("/proc", O_PATH | O_CLOEXEC));
  MUSTER_TRY(mount_sandbox_root(directory));
  MUSTER_TRY(enter_sandbox(directory, *files, "/files"));
  MUSTER_TRY(remount_noexec_nodev("/files", false));
  external_program umoci{request.arguments, {}, {"/files"}, processes.fd, request.bytes_max};
  umoci.command.insert(umoci.command.begin(), "umoci");
  return run_external(std::move(umoci));
}

status pack_bundle(const box::pack_bundle& request) {
  auto out = storage::image_writer::begin(STDOUT_FILENO, "none");
  MUSTER_TRY(out);
  for (const auto& [name, text] :
       {std::pair{"metadata.yaml", &request.metadata}, {"config.json", &request.config}})
    MUSTER_TRY(out->add_file(name, *text));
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
