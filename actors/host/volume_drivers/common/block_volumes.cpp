#include "actors/host/volume_drivers/common/block_volumes.hpp"

#include "actors/host/process/process.hpp"
#include "actors/host/volume_drivers/common/file_system_options.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/expanded.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/read_all.hpp"
#include "storage/driver_volumes/mount_points.hpp"

#include <cstring>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/statvfs.h>

namespace muster::host {

namespace {

status run_tool(const std::string& file_system, const std::vector<std::string>& command) {
  const char* package = file_system == "xfs"     ? "xfsprogs"
                        : file_system == "btrfs" ? "btrfs-progs"
                                                 : "e2fsprogs";
  const auto done = run_program(command, std::chrono::minutes(5), package);
  return done ? ok() : done.error();
}

/// The signatures are tried in the order of their offsets, because later offsets can hold a user's
/// data.
result<std::string> file_system_on(const std::string& device) {
  const storage::descriptor file(::open(device.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.fd < 0)
    return fail(errc::refused, "Failed to open " + device + ": " + std::strerror(errno));
  struct signature {
    const char* name;
    std::uint64_t offset;
    std::string_view bytes;
  };
  for (const auto& one :
       {signature{"xfs", 0, "XFSB"}, {"ext4", 1080, "\x53\xef"}, {"btrfs", 65600, "_BHRfS_M"}}) {
    std::string found(one.bytes.size(), '\0');
    if (storage::read_at(file.fd, one.offset, found.data(), found.size()) != found.size())
      return fail(errc::refused, "Failed to read " + device + ": check the kernel log");
    if (found == one.bytes) return std::string(one.name);
  }
  return fail(errc::corrupt, device + " has no ext4, xfs or btrfs file system");
}

/// The options keep an empty file system at a few MiB. mke2fs reads only the last -E.
std::vector<std::string> ext4_command(std::vector<std::string>& chosen, bool allocates_journal) {
  auto extended = std::string(
                      "nodiscard,quotatype=prjquota,stride=0,stripe_width=0,lazy_itable_init=1,"
                      "lazy_journal_init=") +
                  (allocates_journal ? "0" : "1");
  for (std::size_t n = 0; n + 1 < chosen.size(); n += 2)
    if (chosen[n] == "-E") extended += "," + chosen[n + 1];
  chosen.insert(chosen.end(), {"-E", extended});
  return {"mkfs.ext4",
          "-qF",
          "-b4096",
          "-I256",
          "-i32768",
          "-m0",
          "-G256",
          "-J",
          allocates_journal ? "size=16" : "size=64",
          "-O",
          "project,quota,metadata_csum,64bit,^resize_inode"};
}

/// Enlarges the file system to the size of its device.
status fill_device(const std::string& device, const std::string& mount_point) {
  const auto type = storage::block_file_system_of(mount_point);
  if (type == "xfs") return run_tool(type, {"xfs_growfs", mount_point});
  if (type == "btrfs") return run_tool(type, {"btrfs", "filesystem", "resize", "max", mount_point});
  // resize2fs would not find the mount of a device that has been renamed.
  constexpr auto ext4_resize = _IOW('f', 16, std::uint64_t);
  const auto bytes = device_size(device);
  MUSTER_TRY(bytes);
  const storage::descriptor root(::open(mount_point.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (struct statvfs about{}; ::fstatvfs(root.fd, &about) == 0)
    if (std::uint64_t blocks = *bytes / about.f_frsize; ::ioctl(root.fd, ext4_resize, &blocks) == 0)
      return ok();
  return fail(errc::refused,
              "Failed to enlarge the file system on " + device + ": " + std::strerror(errno));
}

}  // namespace

status format_device(const std::string& device, const string_map& config, bool allocates_journal) {
  const auto type = file_system_in(config);
  auto chosen = parse_create_options(type, value_in(config, "block.create_options"));
  MUSTER_TRY(chosen);
  std::vector<std::string> command{"mkfs." + type, "-q", "-f", "-K"};
  if (type == "ext4") command = ext4_command(*chosen, allocates_journal);
  if (type == "xfs") command.insert(command.end(), {"-l", "size=64m"});
  command.insert(command.end(), chosen->begin(), chosen->end());
  command.push_back(device);
  return run_tool(type, command);
}

result<storage::mount_arguments> mount_arguments_of(const std::string& device) {
  const auto type = file_system_on(device);
  MUSTER_TRY(type);
  storage::mount_arguments found{device, *type, "discard"};
  if (*type == "ext4")
    found.options += ",prjquota,noinit_itable,no_prefetch_block_bitmaps,errors=remount-ro";
  if (*type == "xfs") found.options += ",prjquota,nouuid";
  return found;
}

/// btrfs treats devices with the same UUID as one file system. The origin was synced before it was
/// cloned, so its log holds only later writes.
status prepare_clone(const std::string& device) {
  const auto type = file_system_on(device);
  if (!type || *type != "btrfs") return type ? ok() : type.error();
  const auto cleared = run_tool(*type, {"btrfs", "rescue", "zero-log", device});
  return cleared ? run_tool(*type, {"btrfstune", "-f", "-m", device}) : cleared;
}

status remount_volume(const storage::mounted_volume& volume) {
  const auto type = storage::block_file_system_of(volume.path);
  const auto text = value_in(volume.config, "block.mount_options");
  const auto chosen = parse_mount_options(type, text);
  MUSTER_TRY(chosen);
  if (struct statvfs about{};
      ::statvfs(volume.path.c_str(), &about) != 0 || (about.f_flag & ST_RDONLY) != 0)
    return fail(errc::refused, "Cannot change the mount options of " + volume.path +
                                   ": it is read-only after an error");
  // A remount keeps the options that it does not name.
  std::string data = "discard";
  if (type == "ext4") data += ",commit=0,auto_da_alloc";
  if (type == "btrfs") data += ",commit=0,compress=no,noautodefrag,datacow,datasum";
  data += chosen->data;
  if (::mount("", volume.path.c_str(), nullptr, MS_REMOUNT | MS_RELATIME | chosen->flags,
              data.c_str()) == 0)
    return ok();
  return fail(errc::refused,
              "Failed to apply the mount options \"" + text + "\": " + std::strerror(errno));
}

std::vector<config_key> block_volume_keys() {
  using namespace key_columns;
  // `check_block_volume` checks the options, because they depend on the file system.
  constexpr value_kind options{"string", [](std::string_view v) { return text_rules::is_line(v); }};
  constexpr value_kind type{
      "string", [](std::string_view v) { return values::is_one_of(v, {"ext4", "xfs", "btrfs"}); }};
  return {{"block.create_options", options, acts, harmless, allowed,
           "Additional options of mkfs for a new volume"},
          {"block.filesystem", type, acts, harmless, allowed,
           "File system of a new volume: ext4, xfs or btrfs. Restricted projects get btrfs only as "
           "the pool's default",
           "ext4"},
          {"block.mount_options", options, acts, harmless, allowed,
           "Mount options of the volume, in addition to discard", "discard"}};
}

status check_block_volume(const string_map& config) {
  const auto type = file_system_in(config);
  MUSTER_TRY(parse_mount_options(type, value_in(config, "block.mount_options")));
  const auto parsed = parse_create_options(type, value_in(config, "block.create_options"));
  return parsed ? ok() : parsed.error();
}

result<std::uint64_t> device_size(const std::string& device) {
  const storage::descriptor file(::open(device.c_str(), O_RDONLY | O_CLOEXEC));
  const auto end = file.fd < 0 ? -1 : ::lseek(file.fd, 0, SEEK_END);
  if (end < 0)
    return fail(errc::refused,
                "Failed to read the size of " + device + ": " + std::strerror(errno));
  return static_cast<std::uint64_t>(end);
}

status grow_file_system(const std::string& device, const std::string& mount_point,
                        const std::function<status(std::uint64_t)>& enlarge) {
  // Complete an earlier attempt first, so that repeated failures do not keep doubling the device.
  const auto resized = fill_device(device, mount_point);
  const auto bytes = resized ? device_size(device) : resized.error();
  const auto enlarged = bytes ? enlarge(2 * *bytes) : bytes.error();
  return enlarged ? fill_device(device, mount_point) : enlarged;
}

}  // namespace muster::host
