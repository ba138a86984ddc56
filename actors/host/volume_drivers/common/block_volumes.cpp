#include "actors/host/volume_drivers/common/block_volumes.hpp"

#include "actors/host/process/process.hpp"
#include "storage/disk/descriptor.hpp"

#include <cstring>

namespace muster::host {

namespace {

result<std::string> run_e2fsprogs(const std::vector<std::string>& command) {
  return run_program(command, std::chrono::minutes(5), "e2fsprogs");
}

}  // namespace

/// The options keep an empty file system at a few MiB.
status format_device(const std::string& device, bool allocates_journal) {
  const auto made = run_e2fsprogs({"mkfs.ext4", "-qF", "-b4096", "-I256", "-i32768", "-m0", "-G256",
                                   "-J", allocates_journal ? "size=16" : "size=64", "-O",
                                   "project,quota,metadata_csum,64bit,^resize_inode", "-E",
                                   std::string("nodiscard,quotatype=prjquota,stride=0,stripe_width="
                                               "0,lazy_itable_init=1,lazy_journal_init=") +
                                       (allocates_journal ? "0" : "1"),
                                   device});
  return made ? ok() : made.error();
}

storage::mount_arguments mount_arguments_of(const std::string& device) {
  return {device, "ext4",
          "prjquota,discard,noinit_itable,no_prefetch_block_bitmaps,errors=remount-ro"};
}

std::vector<config_key> block_volume_keys() {
  using namespace key_columns;
  constexpr value_kind ext4{"string", [](std::string_view v) { return v == "ext4"; }};
  constexpr value_kind discard{"string", [](std::string_view v) { return v == "discard"; }};
  return {{"block.filesystem", ext4, acts, harmless, allowed,
           "File system of the volume; only ext4 is supported", "ext4"},
          {"block.mount_options", discard, acts, harmless, allowed,
           "Mount options of the volume; only discard is supported", "discard"}};
}

result<std::uint64_t> device_size(const std::string& device) {
  const storage::descriptor file(::open(device.c_str(), O_RDONLY | O_CLOEXEC));
  const auto end = file.fd < 0 ? -1 : ::lseek(file.fd, 0, SEEK_END);
  if (end < 0)
    return fail(errc::refused,
                "Failed to read the size of " + device + ": " + std::strerror(errno));
  return static_cast<std::uint64_t>(end);
}

status grow_file_system(const std::string& device,
                        const std::function<status(std::uint64_t)>& enlarge) {
  // Complete an earlier attempt first, so that repeated failures do not keep doubling the device.
  auto resized = run_e2fsprogs({"resize2fs", device});
  const auto bytes = resized ? device_size(device) : resized.error();
  const auto enlarged = bytes ? enlarge(2 * *bytes) : bytes.error();
  resized = enlarged ? run_e2fsprogs({"resize2fs", device}) : enlarged.error();
  return resized ? ok() : resized.error();
}

}  // namespace muster::host
