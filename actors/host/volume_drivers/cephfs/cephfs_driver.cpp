#include "actors/host/volume_drivers/cephfs/cephfs_driver.hpp"

#include "actors/host/volume_drivers/ceph/commands.hpp"
#include "actors/host/volume_drivers/common/volume_marks.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/driver_pools/shared_storage.hpp"
#include "storage/driver_volumes/mount_points.hpp"
#include "storage/threads/waits.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <filesystem>
#include <sys/mount.h>
#include <sys/xattr.h>
#include <unistd.h>

/// The location of a pool is the mount point of its source, and each volume is a directory there.
/// Files are changed by programs, because a program can be killed when Ceph does not answer.
namespace muster::cephfs {

namespace {

using storage::volume_id;
using storage::volume_pool;

constexpr std::chrono::seconds probe_timeout{20};
constexpr std::chrono::hours tree_timeout{12};

result<std::string> output_of(const std::vector<std::string>& command,
                              std::chrono::seconds timeout = ceph::command_timeout) {
  auto output = host::program_output(command, timeout, "coreutils");
  if (output || output.error().code != errc::timed_out) return output;
  return fail(errc::unavailable, "CephFS did not answer within " + std::to_string(timeout.count()) +
                                     " s: run ceph health detail");
}

status run(const std::vector<std::string>& command,
           std::chrono::seconds timeout = ceph::command_timeout) {
  const auto output = output_of(command, timeout);
  return output ? ok() : output.error();
}

/// FILE_SYSTEM[/DIRECTORY...]
bool is_source(std::string_view text) {
  return std::ranges::all_of(std::filesystem::path(text), [](const auto& part) {
    return part.empty() || (ceph::is_ceph_name(part.string()) && part != "..");
  });
}

std::string mount_point_of(const storage::pool_source& source) {
  return std::filesystem::path(source.default_file).replace_extension(".cephfs");
}
/// Each member has its own file, so that a dead member's hold on a file delays no other member.
std::string probe_file(const storage::pool_source& source) {
  return mount_point_of(source) + "/muster-probe-" +
         sha256_hex(source.cluster + source.name + "/" + source.server).substr(0, 12);
}
std::string directory_of(const volume_pool& pool, const volume_id& id) {
  return pool.location + "/muster/" + id.name;
}
std::string link_of(const volume_pool& pool, const std::string& disk) {
  return pool.location + "/muster/" + sha256_hex(disk);
}

std::string setting(const storage::pool_source& source, const char* key,
                    const std::string& otherwise) {
  const auto text = value_in(source.config, key);
  return text.empty() || text == source.default_file ? otherwise : text;
}
std::string source_of(const storage::pool_source& source) {
  return setting(source, "source", setting(source, "cephfs.path", ""));
}

status mount_source(const storage::pool_source& source) {
  const auto point = mount_point_of(source);
  if (storage::is_mounted_on(point)) return ok();
  const auto text = source_of(source) + "/";
  const auto user = setting(source, "cephfs.user.name", "admin");
  const auto configuration =
      "/etc/ceph/" + setting(source, "cephfs.cluster_name", "ceph") + ".conf";
  // The kernel needs a different cache name for each mount of one Ceph cluster.
  const auto cache = units::is_true(value_in(source.config, "cephfs.fscache"))
                         ? ",fsc=" + sha256_hex(point).substr(0, 12)
                         : "";
  auto done = run({"mkdir", "--parents", point});
  if (done)
    done = run({"mount.ceph", ":" + text.substr(text.find('/')), point, "-o",
                "name=" + user + ",conf=" + configuration +
                    ",mds_namespace=" + text.substr(0, text.find('/')) +
                    ",recover_session=clean,mount_timeout=20" + cache});
  if (done) return ok();
  ::rmdir(point.c_str());
  return fail(errc::unavailable, done.error().detail + ": check that " + source_of(source) +
                                     " exists, and check " + configuration +
                                     " and the keyring of client." + user);
}

/// Mounts the source. If that fails, creates the source's directory through the root of the file
/// system.
status mount_new_source(const storage::pool_source& source) {
  const auto text = source_of(source);
  const auto slash = text.find('/');
  auto mounted = mount_source(source);
  auto root = source;
  root.config["source"] = text.substr(0, slash);
  root.default_file += " root.img";  // no pool has a space in its name
  if (mounted || slash == std::string::npos || !mount_source(root)) return mounted;
  const auto point = mount_point_of(root);
  auto done = run({"mkdir", "--parents", point + text.substr(slash)});
  if (storage::remove_mount_point(point) != 0)
    done = fail(errc::refused, "Failed to unmount " + point + ": " + std::strerror(errno));
  return done ? mount_source(source) : done;
}

/// Creates the source's file system and its OSD pools, unless the file system exists. All members
/// do this at once, which works because Ceph's commands are idempotent.
status create_file_system(const storage::pool_source& source) {
  const auto text = source_of(source);
  const auto name = text.substr(0, text.find('/'));
  const auto ask = [&](std::vector<std::string> command) {
    command.insert(command.begin(),
                   {"ceph", "--cluster", setting(source, "cephfs.cluster_name", "ceph"), "--id",
                    setting(source, "cephfs.user.name", "admin")});
    return host::program_output(command, std::chrono::minutes(2), ceph::package);
  };
  auto done = ask({"fs", "ls"});
  const bool is_missing = done && done->find("name: " + name + ",") == std::string::npos;
  const auto metadata = value_in(source.config, "cephfs.meta_pool");
  const auto data = value_in(source.config, "cephfs.data_pool");
  for (const auto& pool : {metadata, data})
    if (done && is_missing)
      done = ask({"osd", "pool", "create", pool, setting(source, "cephfs.osd_pg_num", "32")});
  if (done && is_missing) done = ask({"fs", "new", name, metadata, data});
  constexpr int attempts_max = 10;
  for (int attempt = 0; done && attempt < attempts_max; ++attempt) {
    done = ask({"fs", "get", name});
    if (done && done->find("up:active") != std::string::npos) return ok();
    storage::pause(std::chrono::seconds(1), "a metadata server of Ceph");
  }
  MUSTER_TRY(done);
  return fail(errc::unavailable,
              "The Ceph file system " + name + " has no active metadata server: start one");
}

/// Without this check, a missing mount would look like an empty pool.
status check_mounted(const volume_pool& pool) {
  return storage::is_mounted_on(pool.location)
             ? ok()
             : fail(errc::unavailable, "CephFS is not mounted on " + pool.location + " yet");
}

/// Runs a command that changes the pool's directory, and waits until the change is durable.
status change(const volume_pool& pool, const std::vector<std::string>& command,
              std::chrono::seconds timeout = ceph::command_timeout) {
  MUSTER_TRY(check_mounted(pool));
  MUSTER_TRY(run(command, timeout));
  return run({"sync", pool.location + "/muster"});
}

status destroy_volume(const volume_pool& pool, const volume_id& id) {
  const auto directory = directory_of(pool, id);
  // A snapshot of an interrupted copy would prevent the removal.
  ignore_error(
      run({"find", directory + "/.snap", "-maxdepth", "1", "-name", "muster-*", "-delete"}),
      "the removal of the directory reports a snapshot that remains");
  return change(pool, {"rm", "--recursive", "--force", "--one-file-system", directory},
                tree_timeout);
}

/// A catalog entry is a symbolic link to the volume. No member is ever fenced.
class cephfs_storage final : public storage::shared_storage {
public:
  result<storage::catalog_entries> read_entries(const volume_pool& pool,
                                                const std::string& disk) const override {
    const auto mounted = check_mounted(pool);
    const auto name = mounted ? output_of({"find", pool.location + "/muster", "-maxdepth", "1",
                                           "-name", sha256_hex(disk), "-printf", "%l"})
                              : mounted.error();
    MUSTER_TRY(name);
    if (name->empty()) return storage::catalog_entries{};
    if (name->find_first_not_of("0123456789abcdef") != std::string::npos)
      return fail(errc::corrupt, link_of(pool, disk) + " does not link to a volume");
    return storage::catalog_entries{{storage::concurrent_token, {*name}}};
  }
  status write_entry(const volume_pool& pool, const std::string& disk, const std::string&,
                     const storage::catalog_entry& entry) const override {
    return change(pool, {"ln", "--symbolic", "--force", "--no-target-directory", entry.volume,
                         link_of(pool, disk)});
  }
  status remove_entry(const volume_pool& pool, const std::string& disk, const std::string&,
                      const volume_id& id) const override {
    return change(pool, {"find", pool.location + "/muster", "-maxdepth", "1", "-name",
                         sha256_hex(disk), "-lname", id.name, "-delete"});
  }

  result<std::string> client_of(const volume_pool&, const volume_id&) const override {
    return std::string{};
  }
  status revoke(const volume_pool&, const std::string&) const override { return unused(); }
  status deactivate(const volume_pool&, const volume_id&) const override { return ok(); }
  status disown(const volume_pool& pool, const volume_id& id) const override {
    return host::mark_volume(pool, host::disowned_mark, id);
  }

  result<std::set<std::string>> list_files(const volume_pool&) const override {
    return std::set<std::string>{};
  }
  status store_file(const volume_pool&, const std::string&, const std::string&) const override {
    return unused();
  }
  status load_file(const volume_pool&, const std::string&, const std::string&) const override {
    return unused();
  }
  status remove_file(const volume_pool&, const std::string&) const override { return unused(); }

private:
  static status unused() {
    return fail(errc::refused, "a cephfs pool holds only custom volumes that all members use");
  }
};

storage::volume_driver_facts describe_driver() {
  using namespace key_columns;
  constexpr value_kind name{"string", ceph::is_ceph_name};
  constexpr value_kind source{"string", is_source};
  return {"cephfs",
          {{"mount.ceph", ceph::package}},
          {{"source", source, acts, harmless, denied,
            "Existing file system, optionally followed by a directory; the same on all members"},
           {"cephfs.path", source, acts, harmless, denied, "Default of source for all members"},
           {"cephfs.create_missing", values::flag, acts, harmless, denied,
            "Whether a missing file system and its OSD pools are created", "false"},
           {"cephfs.data_pool", name, acts, harmless, denied,
            "OSD pool for the data of a new file system"},
           {"cephfs.meta_pool", name, acts, harmless, denied,
            "OSD pool for the metadata of a new file system"},
           {"cephfs.osd_pg_num", values::count, acts, harmless, denied,
            "Number of placement groups of new OSD pools", "32"},
           {"cephfs.fscache", values::flag, acts, harmless, denied,
            "Whether the file system is mounted with FS-Cache, which needs cachefilesd", "false"},
           {"cephfs.cluster_name", name, acts, harmless, denied,
            "Name of the Ceph cluster, which selects its files in /etc/ceph", "ceph"},
           {"cephfs.user.name", name, acts, harmless, denied,
            "Ceph user, without the prefix client", "admin"}},
          {"source"}};
}

class cephfs_driver final : public storage::volume_driver {
public:
  const storage::volume_driver_facts& facts() const override { return facts_; }
  const storage::shared_storage* shared() const override { return &storage_; }
  status check_config(const string_map& before, const string_map& config) const override {
    for (const std::string key :
         {"cephfs.path", "cephfs.cluster_name", "cephfs.user.name", "cephfs.fscache"})
      if (!before.empty() && value_in(before, key) != value_in(config, key))
        return fail(errc::bad_request, key + " cannot be changed");
    const bool creates = units::is_true(value_in(config, "cephfs.create_missing"));
    if (creates != config.contains("cephfs.data_pool") ||
        creates != config.contains("cephfs.meta_pool") ||
        (!creates && config.contains("cephfs.osd_pg_num")))
      return fail(errc::bad_request,
                  "To create a file system, set cephfs.create_missing, cephfs.data_pool and "
                  "cephfs.meta_pool together");
    return ok();
  }

  /// An existing pool is mounted by `find_damage`, so that a member starts while Ceph is down.
  result<storage::opened_pool> open_pool(const storage::pool_source& source) const override {
    const auto text = source_of(source);
    if (text.empty())
      return fail(errc::refused,
                  "Missing required source: set it to the name of a Ceph file system");
    if (text != setting(source, "cephfs.path", text))
      return fail(errc::refused, "The source must match cephfs.path if specified");
    const auto point = mount_point_of(source);
    if (source.is_new && units::is_true(value_in(source.config, "cephfs.create_missing")))
      MUSTER_TRY(create_file_system(source));
    auto done = source.is_new ? mount_new_source(source) : ok();
    if (done && source.is_new) done = run({"mkdir", "--parents", "--mode=700", point + "/muster"});
    if (done) return storage::opened_pool{point, {{"source", text}}};
    ignore_error(destroy_pool(source), "the caller gets the error that caused this rollback");
    return done.error();
  }

  status destroy_pool(const storage::pool_source& source) const override {
    const auto point = mount_point_of(source);
    const auto removed = run({"rm", "--force", probe_file(source)});
    if (storage::remove_mount_point(point) == 0 || errno == ENOENT) return removed;
    return fail(errc::refused, "Failed to unmount " + point + ": " + std::strerror(errno));
  }

  result<std::string> find_damage(const storage::pool_source& source) const override {
    auto done = mount_source(source);
    if (done)
      done = run({"dd", "if=/dev/zero", "count=1", "conv=fsync,notrunc", "status=none",
                  "of=" + probe_file(source)},
                 probe_timeout);
    return done ? "" : done.error().detail;
  }

  status maintain(const volume_pool& pool) const override { return reclaim(pool, {}); }

  result<storage::pool_space> measure(const volume_pool& pool) const override {
    const auto mounted = check_mounted(pool);
    const auto text = mounted
                          ? output_of({"stat", "--file-system", "--format=%S %b %a", pool.location})
                          : mounted.error();
    MUSTER_TRY(text);
    std::array<std::uint64_t, 3> n{};
    if (!(std::istringstream(*text) >> n[0] >> n[1] >> n[2]))
      return fail(errc::corrupt, "stat printed unexpected sizes: " + *text);
    return storage::pool_space{n[0] * n[1], n[0] * n[2]};
  }

  result<storage::mount_arguments> activate(const volume_pool& pool,
                                            const volume_id* id) const override {
    return storage::mount_arguments{directory_of(pool, *id), "none", {}, MS_BIND};
  }

  status create(const volume_pool& pool, const volume_id& id, const string_map&) const override {
    return change(pool, {"mkdir", directory_of(pool, id)});
  }

  status clone(const volume_pool& pool, const volume_id& from, const volume_id& id) const override {
    const auto snapshot = directory_of(pool, from) + "/.snap/muster-" + id.name;
    if (auto taken = run({"mkdir", snapshot}); !taken)
      return fail(taken.error().code, taken.error().detail +
                                          ": check that the Ceph user has the right s, and that "
                                          "the file system allows snapshots");
    auto done = run({"cp", "--archive", "--no-target-directory", snapshot, directory_of(pool, id)},
                    tree_timeout);
    if (done) done = run({"sync", "--file-system", pool.location}, tree_timeout);
    const auto removed = run({"rmdir", snapshot});
    return done ? removed : done;
  }

  status set_limit(const volume_pool& pool, const volume_id& id, std::uint64_t bytes,
                   const string_map&) const override {
    const auto value = std::to_string(bytes);
    if (::setxattr(directory_of(pool, id).c_str(), "ceph.quota.max_bytes", value.data(),
                   value.size(), 0) == 0)
      return ok();
    return fail(errc::refused, "Failed to set the quota of " + directory_of(pool, id) + ": " +
                                   std::strerror(errno) +
                                   ": check that the Ceph user has the right p");
  }

  std::optional<std::uint64_t> used_bytes(const storage::mounted_volume& volume) const override {
    const auto& path = volume.path;
    std::array<char, 32> text{};
    ::getxattr(path.c_str(), "ceph.dir.rbytes", text.data(), text.size() - 1);
    return units::number(text.data()).value_or(0);
  }

  status release(const volume_pool& pool, const volume_id& id) const override {
    return host::mark_volume(pool, host::released_mark, id);
  }
  status reclaim(const volume_pool& pool, const std::string& family) const override {
    if (auto cleaned = host::clean_marked_volumes(pool, host::disowned_mark, family,
                                                  [](const volume_id&) { return ok(); });
        !cleaned)
      return cleaned;
    return host::clean_marked_volumes(pool, host::released_mark, family, [&](const volume_id& id) {
      return destroy_volume(pool, id);
    });
  }

private:
  const storage::volume_driver_facts facts_ = describe_driver();
  const cephfs_storage storage_{};
};

}  // namespace

const storage::volume_driver& driver() {
  static const cephfs_driver instance;
  return instance;
}

}  // namespace muster::cephfs
