#include "actors/host/process/process.hpp"
#include "actors/host/volume_drivers/common/backing_files.hpp"
#include "actors/host/volume_drivers/common/file_system_options.hpp"
#include "actors/pools/btrfs_health.hpp"
#include "actors/pools/pool_driver.hpp"
#include "actors/pools/pool_places.hpp"
#include "schemas/basic/units.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/owners/pool_mark.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <linux/magic.h>
#include <memory>
#include <mntent.h>
#include <optional>
#include <sys/statfs.h>
#include <unistd.h>

namespace muster::keeper {

namespace fs = std::filesystem;

namespace {

using host::run_program;
using namespace std::chrono_literals;
constexpr const char* btrfs_package = "btrfs-progs";
constexpr auto make_time_max = 120s;
constexpr auto mount_time_max = 30s;
constexpr std::uint64_t size_least = 5ULL << 30;
constexpr std::uint64_t size_most = 30ULL << 30;
constexpr std::uint64_t size_smallest = 110ULL << 20;  // mkfs.btrfs takes no less

bool is_create_options(std::string_view text) {
  const auto words = host::parse_create_options("btrfs", text);
  return words && std::ranges::count(*words, "-L") == 0;  // the label is the name of the pool
}

result<std::string> format_btrfs(const pool_request& w, const std::string& target) {
  auto command = host::parse_create_options("btrfs", w.value("btrfs.create_options"));
  if (!command) return command.error();
  command->insert(command->begin(), {"mkfs.btrfs", "-q"});
  command->insert(command->end(), {"-L", w.name, target});
  return run_program(*command, make_time_max, btrfs_package);
}

std::string file_of(const pool_request& w) {
  return w.data_dir + paths::disks + "/" + w.name + ".img";
}

/// What is mounted there; empty: nothing.
std::string mounted_at(const std::string& place) {
  std::string found;
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> mounts(
      ::setmntent("/proc/self/mounts", "re"), ::endmntent);
  while (const auto* one = mounts ? ::getmntent(mounts.get()) : nullptr)
    if (one->mnt_dir == place) found = one->mnt_fsname;
  return found;
}

/// A fifth of what is free, within bounds.
std::string default_size(const std::string& data_dir) {
  std::error_code failed;
  const auto space = fs::space(data_dir, failed);
  const std::uint64_t free = failed ? 0 : space.available;
  return std::to_string(std::clamp<std::uint64_t>(free / 5, size_least, size_most) >> 30) + "GiB";
}

/// Label of the btrfs on a file or device; none: there is no btrfs on it.
std::optional<std::string> label_of(const std::string& what) {
  constexpr std::streamoff superblock = 64 << 10;
  constexpr std::streamoff magic_at = 64;
  constexpr std::streamoff label_at = 0x12b;
  char magic[9] = "";
  char label[257] = "";
  std::ifstream in(what, std::ios::binary);
  in.seekg(superblock + magic_at).read(magic, 8);
  in.seekg(superblock + label_at).read(label, 256);
  if (!in || std::string_view(magic) != "_BHRfS_M") return std::nullopt;
  return label;
}

/// Whether a btrfs is there to be mounted that can be the pool: its mark decides then.
/// @errors errc::refused: something else is, or it has gone; nothing is made then.
result<bool> find_pool(const pool_request& w, const std::string& what, bool is_there) {
  const auto label = is_there ? label_of(what) : std::nullopt;
  if (label && *label == w.name) return true;
  if (w.before || w.was_made)
    return fail(errc::refused,
                what +
                    (is_there ? " no longer contains the btrfs file system of this pool"
                              : ", which contains the pool, is missing") +
                    ": restore it, or delete the pool");
  return false;
}

/// A sparse file with a file system in it; under its name only when it is whole.
status make_file(const pool_request& w, const std::string& size) {
  const auto bytes = units::bytes(size).value_or(0);
  if (bytes < size_smallest)
    return fail(errc::refused, "The size \"" + size + "\" is too small for btrfs: it needs 110MiB");
  std::error_code failed;
  fs::create_directories(w.data_dir + paths::disks, failed);
  const auto file = file_of(w);
  const auto unfinished = file + ".new";
  fs::remove(unfinished, failed);
  const storage::descriptor made(
      ::open(unfinished.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (made.fd < 0 || ::ftruncate(made.fd, static_cast<off_t>(bytes)) != 0)
    return fail(errc::refused, "cannot create " + unfinished + ": " + std::strerror(errno));
  auto formatted = format_btrfs(w, unfinished);
  if (!formatted) {
    fs::remove(unfinished, failed);
    return formatted.error();
  }
  if (::fsync(made.fd) != 0 ||
      ::renameat2(AT_FDCWD, unfinished.c_str(), AT_FDCWD, file.c_str(), RENAME_NOREPLACE) != 0)
    return fail(errc::refused, "cannot create " + file + ": " + std::strerror(errno));
  return ok();
}

/// An order to wipe it is one for a new pool: who finds it among the settings later does not
/// follow.
bool is_to_be_wiped(const pool_request& w) {
  return !w.before && !w.was_made && units::is_true(w.value("source.wipe"));
}

status make_on_device(const pool_request& w, const std::string& device) {
  if (auto there = run_program({"mkfs.btrfs", "--version"}, mount_time_max, btrfs_package); !there)
    return there.error();
  if (is_to_be_wiped(w))
    if (auto wiped = run_program({"wipefs", "-a", device}, mount_time_max); !wiped)
      return wiped.error();
  auto made = format_btrfs(w, device);
  return made ? ok() : status(made.error());
}

constexpr const char* mount_options_key = "btrfs.mount_options";

/// Accepts only options that leave the same files visible, writable and executable. Values are
/// checked too, because a failed mount makes the pool unavailable.
bool is_mount_option(std::string_view option) {
  const auto equals = option.find('=');
  const auto name = option.substr(0, equals);
  if (equals == option.npos)
    return values::is_one_of(
        name, {"autodefrag",    "noautodefrag",    "compress",    "compress-force",
               "datacow",       "nodatacow",       "datasum",     "nodatasum",
               "defaults",      "degraded",        "discard",     "nodiscard",
               "flushoncommit", "noflushoncommit", "lazytime",    "noatime",
               "nodiratime",    "relatime",        "strictatime", "rw",
               "ssd",           "nossd",           "ssd_spread",  "user_subvol_rm_allowed"});
  const auto value = option.substr(equals + 1);
  if (values::is_one_of(name, {"commit", "max_inline", "metadata_ratio", "thread_pool"}))
    return units::number(value, 65535).value_or(0) != 0;
  if (name != "compress" && name != "compress-force")
    return values::is_one_of(option, {"discard=sync", "discard=async", "space_cache=v2"});
  const bool has_level = value.starts_with("zstd:") || value.starts_with("zlib:");
  return has_level ? units::number(value.substr(5), 15).has_value()
                   : values::is_one_of(value, {"zstd", "zlib", "lzo", "no"});
}

bool is_mount_options(std::string_view text) {
  return text.size() <= 512 && text.find_first_of(" \t\n") == text.npos &&
         std::ranges::all_of(units::list(text), is_mount_option);
}

/// A remount keeps the options that it does not name, so the common ones are reset first.
status apply_changed_options(const pool_request& w, const std::string& place) {
  if (!w.before || value_in(*w.before, mount_options_key) == w.value(mount_options_key))
    return ok();
  const auto options = "remount,compress=no,noautodefrag,datacow,datasum,atime,diratime,relatime," +
                       w.value(mount_options_key, "defaults");
  const auto done = run_program({"mount", "-o", options, place}, mount_time_max);
  return done ? ok() : status(done.error());
}

status mount(const std::string& what, const std::string& place, bool is_file,
             const std::string& options = "defaults") {
  std::error_code failed;
  fs::create_directories(place, failed);
  if (failed) return fail(errc::refused, "cannot create " + place + ": " + failed.message());
  auto done =
      run_program({"mount", "-t", "btrfs", "-o", (is_file ? "loop," : "") + options, what, place},
                  mount_time_max);
  return done ? ok() : status(done.error());
}

/// Mounted for a look, unless it is: what turns out to be another's is let go.
status mount_own(const pool_request& w, const std::string& what, bool is_file) {
  const auto place = pool_place(w.data_dir, w.name);
  const bool was_mounted = !mounted_at(place).empty();
  if (!was_mounted)
    if (auto mounted = mount(what, place, is_file, w.value(mount_options_key, "defaults"));
        !mounted)
      return mounted;
  auto claimed = claim_pool(w, place, is_file);
  if (!claimed && !was_mounted) (void)run_program({"umount", place}, mount_time_max).ok();
  return claimed && was_mounted ? apply_changed_options(w, place) : claimed;
}

/// Larger only; what is on it stays.
status grow(const pool_request& w, const std::string& size) {
  const auto bytes = units::bytes(size).value_or(0);
  std::error_code failed;
  const auto now = fs::file_size(file_of(w), failed);
  if (failed || bytes == now) return ok();
  if (bytes < now)
    return fail(errc::refused, "Pool cannot be shrunk: it has " + std::to_string(now) + " bytes");
  const auto place = pool_place(w.data_dir, w.name);
  fs::resize_file(file_of(w), bytes, failed);
  if (failed) return fail(errc::refused, "cannot grow " + file_of(w) + ": " + failed.message());
  if (auto seen = run_program({"losetup", "-c", mounted_at(place)}, mount_time_max); !seen)
    return seen.error();
  auto grown =
      run_program({"btrfs", "filesystem", "resize", "max", place}, make_time_max, btrfs_package);
  return grown ? ok() : status(grown.error());
}

result<string_map> make_on_file(const pool_request& w) {
  const auto place = pool_place(w.data_dir, w.name);
  const auto size = w.value("size", default_size(w.data_dir));
  if (mounted_at(place).empty()) {
    std::error_code failed;
    const bool is_file = fs::exists(file_of(w), failed);
    auto found = find_pool(w, file_of(w), is_file);
    if (!found) return found.error();
    if (!*found && is_file)
      return fail(errc::refused, file_of(w) +
                                     " already exists and is not the btrfs file system of pool \"" +
                                     w.name + "\": move it away");
    if (!*found)
      if (auto made = make_file(w, size); !made) return made.error();
  }
  if (auto mounted = mount_own(w, file_of(w), true); !mounted) return mounted.error();
  if (auto grown = grow(w, size); !grown) return grown.error();
  return string_map{{"source", file_of(w)}, {"size", size}};
}

bool is_on_btrfs(const std::string& folder) {
  struct statfs s{};
  return ::statfs(folder.c_str(), &s) == 0 &&
         static_cast<std::uint64_t>(s.f_type) == BTRFS_SUPER_MAGIC;
}

status check_btrfs_source(const pool_request& w) {
  const auto source = source_of(w, file_of(w));
  std::error_code failed;
  if (fs::is_directory(source, failed))
    return is_on_btrfs(source)
               ? ok()
               : fail(errc::refused, "Provided path \"" + source + "\" isn't on btrfs");
  if (source == file_of(w) || fs::is_block_file(source, failed)) return ok();
  return fail(errc::refused, "Invalid \"source\" property: \"" + source +
                                 "\" is neither a block device nor a directory on btrfs");
}

result<string_map> make_btrfs_pool(const pool_request& w) {
  if (auto good = check_btrfs_source(w); !good) return good.error();
  const auto place = pool_place(w.data_dir, w.name);
  const auto source = source_of(w, file_of(w));
  std::error_code failed;
  if (fs::is_directory(source, failed)) {
    if (auto claimed = claim_pool(w, source, false); !claimed) return claimed.error();
    if (auto linked = link_place(place, source); !linked) return linked.error();
    return string_map{{"source", source}};
  }
  if (::geteuid() != 0)
    return fail(
        errc::refused,
        "a btrfs pool on a file or device needs root: this server runs as an ordinary user");
  if (source == file_of(w)) return make_on_file(w);
  if (mounted_at(place).empty()) {
    auto found = is_to_be_wiped(w) ? result<bool>(false) : find_pool(w, source, true);
    if (!found) return found.error();
    if (!*found)
      if (auto made = make_on_device(w, source); !made) return made.error();
  }
  if (auto mounted = mount_own(w, source, false); !mounted) return mounted.error();
  return string_map{{"source", source}};
}

status remove_btrfs_pool(const pool_request& w) {
  const auto place = pool_place(w.data_dir, w.name);
  const auto source = source_of(w, file_of(w));
  std::error_code failed;
  const bool is_linked = fs::is_symlink(place, failed);
  // Only what is mounted can be seen to be empty, and to be its own.
  if (!is_linked && label_of(source) == w.name && mounted_at(place).empty())
    if (auto mounted = mount(source, place, source == file_of(w)); !mounted) return mounted;
  const bool is_mounted = !mounted_at(place).empty();
  const bool is_own = storage::is_own_pool(w.data_dir, w.name) && shares_with(w, place).empty();
  if (is_mounted && is_own)
    if (auto alone = check_no_strangers(place); !alone) return alone;
  const bool is_destroyed =
      !is_linked && (source == file_of(w) || (w.before && fs::is_block_file(source, failed)));
  if ((is_linked || is_mounted) && is_own) {
    MUSTER_TRY(empty_pool(w.data_dir, place));
    // After an interruption, only the mark shows that the file system may be destroyed.
    if (!is_destroyed) storage::remove_pool_mark(place);
  }
  const auto unmount = [&]() -> status {
    MUSTER_TRY(run_program({"umount", place}, mount_time_max));
    return ok();
  };
  if (is_mounted) MUSTER_TRY(unmount_when_idle(unmount));
  fs::remove(place, failed);
  if (failed) return fail(errc::refused, "cannot remove " + place + ": " + failed.message());
  if (!is_own || !is_mounted || !is_destroyed) return ok();
  if (source == file_of(w)) return host::remove_loop_file(source);
  MUSTER_TRY(run_program({"wipefs", "-q", "-a", source}, mount_time_max));
  return ok();
}

bool is_btrfs_compression(std::string_view v) {
  if (v.starts_with("zstd:") || v.starts_with("zlib:"))
    return v.size() <= 7 && units::number(v.substr(5), 15);
  return values::is_one_of(v, {"zstd", "lzo", "zlib", "none", "no"});
}

bool is_positive_size(std::string_view v) { return units::bytes(v).value_or(0) != 0; }

}  // namespace

pool_driver btrfs_driver() {
  using namespace key_columns;
  pool_driver d;
  d.name = "btrfs";
  d.keys = {{"source", absolute_path, acts, harmless, denied,
             "Block device, directory or file that holds the pool"},
            {"source.wipe", values::flag, acts, harmless, denied,
             "Whether the block device is wiped before the pool is created", "false"},
            {"size",
             {"string", is_positive_size},
             acts,
             harmless,
             denied,
             "Size of the loop file that holds the pool"},
            {"btrfs.create_options",
             {"string", is_create_options},
             acts,
             harmless,
             denied,
             "Additional options of mkfs.btrfs for a block device or loop file"},
            {mount_options_key,
             {"string", is_mount_options},
             acts,
             harmless,
             denied,
             "Mount options for a block device or loop file, such as noatime,compress=zstd"}};
  static constexpr config_key of_volumes[] = {
      {"btrfs.compression",
       {"string", is_btrfs_compression},
       acts,
       harmless,
       allowed,
       "Compression of new files in the volume: zstd, lzo, zlib or none. Existing subdirectories "
       "keep their setting"}};
  d.volume_keys = of_volumes;
  d.programs = {"mkfs.btrfs", "btrfs"};
  d.chosen = {"source", "size"};
  d.check_source = check_btrfs_source;
  d.make = make_btrfs_pool;
  d.remove = remove_btrfs_pool;
  d.find_damage = [](const pool_request& w) {
    return find_btrfs_damage(pool_place(w.data_dir, w.name));
  };
  return d;
}

}  // namespace muster::keeper
