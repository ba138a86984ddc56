#include "actors/host/volume_drivers/zfs/zpool.hpp"

#include "actors/host/volume_drivers/common/backing_files.hpp"
#include "actors/host/volume_drivers/zfs/commands.hpp"
#include "schemas/basic/units.hpp"
#include "storage/driver_pools/metadata_space.hpp"
#include "storage/driver_volumes/mount_points.hpp"
#include "storage/threads/resource_lock.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <fstream>
#include <sstream>
#include <sys/mount.h>
#include <unistd.h>

namespace muster::zfs {

namespace {

constexpr std::uint64_t mib = 1 << 20;
/// The name of the storage pool that uses the dataset.
constexpr const char* pool_property = "muster:pool";
/// The `source` from which muster has created the zpool or dataset.
constexpr const char* created_property = "muster:created-from";

struct parsed_source {
  enum class kind : unsigned char { file, device, dataset };
  kind is;
  std::string text;
  std::string dataset;
  [[nodiscard]] std::string location() const { return dataset + "/muster"; }
};

result<parsed_source> parse_source(const storage::pool_source& source) {
  using enum parsed_source::kind;
  auto text = value_in(source.config, "source");
  if (text.empty()) text = source.default_file;
  const auto is = text == source.default_file ? file : parse_vdev(text) ? device : dataset;
  auto name = value_in(source.config, "zfs.pool_name");
  if (name.empty()) name = is == dataset ? text : source.name;
  if (is == dataset && name != text)
    return fail(errc::refused, "The source must match zfs.pool_name if specified");
  if (!is_dataset_name(name) || (is != dataset && name != zpool_of(name)))
    return fail(errc::refused,
                "\"" + name + "\" is not a valid name for a zpool: set zfs.pool_name");
  if (is != file && !value_in(source.config, "size").empty())
    return fail(errc::refused, "size applies only to a pool in a loop file: unset size or source");
  if (is != device && units::is_true(value_in(source.config, "source.wipe")))
    return fail(errc::refused, "source.wipe applies only to a block device");
  return parsed_source{is, text, name};
}

status load_module() {
  constexpr const char* version_file = "/sys/module/zfs/version";
  if (::access(version_file, F_OK) != 0)
    if (const auto loaded = host::run_program({"modprobe", "zfs"}, command_timeout); !loaded)
      return fail(errc::refused, loaded.error().detail +
                                     ": install the kernel's headers and the Debian package " +
                                     package);
  std::pair<int, int> version;
  char dot = 0;
  std::ifstream(version_file) >> version.first >> dot >> version.second;
  if (version >= std::pair(2, 2)) return ok();
  return fail(errc::refused, std::string("the loaded ZFS module is too old for overlays and "
                                         "idmapped mounts: install the Debian package ") +
                                 package);
}

/// Returns a state such as ONLINE, or an empty text if the zpool is not imported. Never waits for a
/// disk.
std::string state_of(const std::string& zpool) {
  std::string state;
  std::ifstream("/proc/spl/kstat/zfs/" + zpool + "/state") >> state;
  return state;
}

/// Returns a property that is not inherited, or an empty text.
result<std::string> own_property(const std::string& dataset, const char* name) {
  return output_of({"zfs", "get", "-H", "-s", "local,received", "-o", "value", name, dataset});
}

status import_zpool(const parsed_source& from) {
  std::vector<std::string> command{"zpool", "import", "-N"};
  if (from.is == parsed_source::kind::file)
    command.insert(command.end(), {"-o", "cachefile=none", "-d", from.text});
  command.push_back(zpool_of(from.dataset));
  return run(command);
}

status create_zpool(const storage::pool_source& source, const parsed_source& from,
                    std::uint64_t bytes) {
  const bool is_file = from.is == parsed_source::kind::file;
  const bool may_wipe = units::is_true(value_in(source.config, "source.wipe"));
  const auto layout = is_file ? vdev{{}, {from.text}} : parse_vdev(from.text).value_or(vdev{});
  std::string used;
  for (const auto& device : layout.devices) {
    const auto is_used = host::holds_data(device, is_file);
    MUSTER_TRY(is_used);
    if (*is_used) used = device;
  }
  if (!used.empty() && is_file) {
    const auto imported = import_zpool(from);
    return imported ? ok()
                    : fail(errc::refused,
                           from.text + " already exists and cannot be imported: move it away (" +
                               imported.error().detail + ")");
  }
  if (!used.empty() && !may_wipe)
    return fail(errc::refused, used +
                                   " holds data: set source.wipe=true to wipe it, or set source to "
                                   "the name of its zpool to use that");
  std::vector<std::string> command{"zpool", "create",
                                   "-m",    "none",
                                   "-o",    "autotrim=on",
                                   "-O",    "compression=on",
                                   "-O",    created_property + ("=" + from.text)};
  if (is_file) {
    if (bytes < 400 * mib)
      return fail(errc::refused, "The size is too small for a zfs pool: it needs 400MiB");
    MUSTER_TRY(host::resize_loop_file(from.text, bytes));
    command.insert(command.end(), {"-o", "cachefile=none"});
  }
  if (may_wipe) command.emplace_back("-f");
  command.push_back(from.dataset);
  if (!layout.type.empty()) command.push_back(layout.type);
  command.insert(command.end(), layout.devices.begin(), layout.devices.end());
  const auto created = run(command);
  if (const auto written = host::holds_data(from.text, is_file);
      !created && is_file && written && !*written)
    ::unlink(from.text.c_str());
  return created;
}

/// Several storage pools may share a zpool and its encryption key, and each has its own job.
storage::resource_lock lock_zpool(const std::string& dataset) {
  return {storage::lock_kind::zfs_import, zpool_of(dataset), storage::program_lock_timeout};
}

status open_zpool(const storage::pool_source& source, const parsed_source& from,
                  std::uint64_t bytes) {
  const auto alone = lock_zpool(from.dataset);
  MUSTER_TRY(alone);
  const auto state = state_of(zpool_of(from.dataset));
  if (state == "SUSPENDED")
    return fail(errc::unavailable, "the zpool " + zpool_of(from.dataset) +
                                       " is suspended: repair its disks, then run zpool clear");
  const bool may_create = source.is_new && from.is != parsed_source::kind::dataset;
  if (state.empty()) return may_create ? create_zpool(source, from, bytes) : import_zpool(from);
  const auto creator = may_create ? own_property(from.dataset, created_property) : from.text;
  MUSTER_TRY(creator);
  if (*creator == from.text) return ok();
  return fail(errc::refused, "A zpool named " + from.dataset + " already exists: set source=" +
                                 from.dataset + " to use it, or choose another zfs.pool_name");
}

status create_if_missing(const std::string& dataset, const std::vector<std::string>& properties) {
  const auto type = property_of(dataset, "type");
  if (type || !is_missing(type.error())) return type ? ok() : type.error();
  std::vector<std::string> command{"zfs", "create", "-u"};
  for (const auto& property : properties) command.insert(command.end(), {"-o", property});
  command.push_back(dataset);
  return run(command);
}

/// Loads the encryption key if ZFS knows its location, so that a reboot needs no operator.
status load_key(const std::string& dataset) {
  const auto alone = lock_zpool(dataset);
  MUSTER_TRY(alone);
  const auto state = property_of(dataset, "keystatus");
  if (!state || *state != "unavailable") return state ? ok() : state.error();
  const auto root = property_of(dataset, "encryptionroot");
  const auto location = root ? property_of(*root, "keylocation") : root;
  MUSTER_TRY(location);
  if (*location != "prompt") return run({"zfs", "load-key", *root});
  return fail(errc::unavailable, "the encryption key is not loaded: run zfs load-key " + *root);
}

status open_datasets(const storage::pool_source& source, const parsed_source& from) {
  if (source.is_new) {
    MUSTER_TRY(
        create_if_missing(from.dataset, {"mountpoint=none", created_property + ("=" + from.text)}));
    MUSTER_TRY(create_if_missing(
        from.location(),
        {"mountpoint=legacy", "acltype=posix", "xattr=sa", "relatime=on", "setuid=on", "exec=on",
         "devices=on", "snapdir=hidden", pool_property + ("=" + source.name)}));
  }
  const auto user = own_property(from.location(), pool_property);
  MUSTER_TRY(user);
  if (*user != source.name)
    return fail(
        errc::refused,
        "The dataset " + from.location() +
            (user->empty() ? " already exists" : " belongs to the storage pool \"" + *user + "\"") +
            ": choose another source");
  MUSTER_TRY(load_key(from.location()));
  return source.is_new ? create_if_missing(metadata_of(from.location()), {}) : ok();
}

status grow_loop_file(const parsed_source& from, std::uint64_t bytes) {
  // Expand the zpool even if the file already has this size: an earlier attempt may have been
  // interrupted.
  const auto resized = host::resize_loop_file(from.text, bytes);
  return resized ? run({"zpool", "online", "-e", from.dataset, from.text}) : resized;
}

result<std::vector<std::string>> datasets_in(const std::string& dataset) {
  const auto text = output_of({"zfs", "list", "-H", "-r", "-t", "all", "-o", "name", dataset});
  MUSTER_TRY(text);
  std::vector<std::string> names;
  std::istringstream lines(*text);
  for (std::string line; std::getline(lines, line);) names.push_back(line);
  return names;
}

}  // namespace

std::optional<vdev> parse_vdev(std::string_view source) {
  vdev parsed;
  if (const auto equals = source.find('='); !source.starts_with('/') && equals != source.npos) {
    parsed.type = source.substr(0, equals);
    source.remove_prefix(equals + 1);
    if (!values::is_one_of(parsed.type, {"stripe", "mirror", "raidz1", "raidz2"}))
      return std::nullopt;
    if (parsed.type == "stripe") parsed.type.clear();
  }
  parsed.devices = units::list(source);
  const bool are_paths = std::ranges::all_of(
      parsed.devices, [](const std::string& one) { return one.starts_with('/'); });
  return are_paths && !source.empty() ? std::optional(parsed) : std::nullopt;
}

status export_zpool(const storage::volume_pool& pool) {
  // Removing the directory also detaches the mounts that other mount namespaces have inherited.
  if (storage::remove_mount_point(pool.directory) != 0)
    return fail(errc::refused, "Failed to unmount " + pool.directory + ": " + std::strerror(errno));
  return run({"zpool", "export", zpool_of(pool.location)});
}

bool is_dataset_name(std::string_view name) {
  constexpr std::size_t length_max = 150;  // ZFS allows 255 bytes, and muster appends its own names
  const auto is_allowed = [](unsigned char c) {
    return std::isalnum(c) != 0 ||
           std::string_view("_-.:/ ").find(static_cast<char>(c)) != std::string_view::npos;
  };
  return !name.empty() && name.size() <= length_max &&
         std::isalpha(static_cast<unsigned char>(name.front())) != 0 &&
         std::ranges::all_of(name, is_allowed);
}

status check_source(const storage::pool_source& source) {
  const auto from = parse_source(source);
  MUSTER_TRY(from);
  if (const auto layout = parse_vdev(from->text); layout && from->is == parsed_source::kind::device)
    for (const auto& device : layout->devices) MUSTER_TRY(host::check_device_exists(device));
  if (from->is != parsed_source::kind::dataset) return ok();
  MUSTER_TRY(load_module());
  const auto zpool = zpool_of(from->dataset);
  if (!state_of(zpool).empty()) return ok();               // a missing dataset is created
  const auto importable = output_of({"zpool", "import"});  // only lists the zpools
  if (importable && importable->find("pool: " + zpool + "\n") != std::string::npos) return ok();
  return fail(errc::refused, "The zpool \"" + zpool + "\" is neither imported nor importable" +
                                 (importable ? "" : " (" + importable.error().detail + ")"));
}

result<storage::opened_pool> open_pool(const storage::pool_source& source) {
  const auto from = parse_source(source);
  MUSTER_TRY(from);
  const bool is_file = from->is == parsed_source::kind::file;
  storage::opened_pool opened{from->location(),
                              {{"source", from->text}, {"zfs.pool_name", from->dataset}}};
  if (is_file) opened.chosen["size"] = host::loop_file_size(source);
  const auto bytes = units::bytes(value_in(opened.chosen, "size")).value_or(0);
  MUSTER_TRY(load_module());
  MUSTER_TRY(open_zpool(source, *from, bytes));
  MUSTER_TRY(open_datasets(source, *from));
  if (is_file) MUSTER_TRY(grow_loop_file(*from, bytes));
  return opened;
}

status destroy_pool(const storage::pool_source& source) {
  const auto from = parse_source(source);
  const auto own = from ? datasets_in(from->location()) : from.error();
  MUSTER_TRY(own);
  for (const auto& name : std::vector(own->rbegin(), own->rend()))
    if (name != from->location() && name != metadata_of(from->location()))
      return fail(
          errc::refused,
          "The storage pool was deleted, but cannot be cleaned up while it contains " + name +
              ". muster keeps trying; if that dataset or snapshot remains, move or destroy it");
  const auto creator = own_property(from->dataset, created_property);
  const auto all = creator ? datasets_in(from->dataset) : creator.error();
  MUSTER_TRY(all);
  // The operator may have stored data in a zpool or dataset that muster has created.
  const auto mount_point = property_of(from->dataset, "mountpoint");
  const bool is_only_user = *creator == from->text && all->size() == own->size() + 1 &&
                            mount_point && *mount_point == "none";
  if (!is_only_user || from->is == parsed_source::kind::dataset) {
    MUSTER_TRY(run({"zfs", "destroy", metadata_of(from->location())}));
    MUSTER_TRY(run({"zfs", "destroy", from->location()}));
    return is_only_user ? run({"zfs", "destroy", from->dataset}) : ok();
  }
  MUSTER_TRY(run({"zpool", "destroy", from->dataset}));
  // A device is not wiped, because its name may by now refer to another disk.
  return from->is == parsed_source::kind::file ? host::remove_loop_file(from->text) : ok();
}

bool is_suspended(const storage::pool_source& source) {
  const auto from = parse_source(source);
  return from && state_of(zpool_of(from->dataset)) == "SUSPENDED";
}

result<std::string> find_damage(const storage::pool_source& source) {
  const auto from = parse_source(source);
  MUSTER_TRY(from);
  const auto zpool = zpool_of(from->dataset);
  const auto advice =
      ": run zpool status " + zpool + ", replace the faulty disk, then run zpool clear " + zpool;
  const auto state = state_of(zpool);
  if (state.empty()) return "the zpool " + zpool + " is not imported: restart musterd to import it";
  if (state != "ONLINE") return "the zpool " + zpool + " is " + state + advice;
  const auto report = output_of({"zpool", "status", "-p", zpool});
  MUSTER_TRY(report);
  std::istringstream lines(*report);
  std::string faulty;
  for (std::string line; std::getline(lines, line);) {
    std::string device;
    std::string device_state;
    std::array<std::uint64_t, 3> errors{};
    if (std::istringstream(line) >> device >> device_state >> errors[0] >> errors[1] >> errors[2] &&
        errors != decltype(errors){})
      faulty = device;
  }
  if (!faulty.empty()) return faulty + " has read, write or checksum errors" + advice;
  if (report->find("No known data errors") == std::string::npos)
    return "the zpool " + zpool + " has damaged files" + advice;
  return std::string{};
}

result<std::uint64_t> reserve_metadata_space(const std::string& location) {
  const auto text = output_of(
      {"zfs", "list", "-Hp", "-o", "used,available,reservation", location, metadata_of(location)});
  MUSTER_TRY(text);
  struct usage {
    std::uint64_t used = 0;
    std::uint64_t available = 0;
    std::uint64_t reserved = 0;
  };
  usage pool;
  usage metadata;
  std::istringstream numbers(*text);
  for (auto* row : {&pool, &metadata}) numbers >> row->used >> row->available >> row->reserved;
  if (!numbers) return fail(errc::corrupt, "zfs list printed unexpected sizes: " + *text);
  const auto spare = storage::reserved_for_metadata(pool.used + pool.available);
  const auto wanted = metadata.used + spare;
  const auto difference = std::max(wanted, metadata.reserved) - std::min(wanted, metadata.reserved);
  if (difference > spare / 16 && metadata.available > spare + mib)
    MUSTER_TRY(run({"zfs", "set", "reservation=" + std::to_string(wanted), metadata_of(location)}));
  return pool.used + pool.available;
}

}  // namespace muster::zfs
