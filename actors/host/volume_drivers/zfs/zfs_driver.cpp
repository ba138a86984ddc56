#include "actors/host/volume_drivers/zfs/zfs_driver.hpp"

#include "actors/host/volume_drivers/common/block_volumes.hpp"
#include "actors/host/volume_drivers/zfs/commands.hpp"
#include "actors/host/volume_drivers/zfs/datasets.hpp"
#include "actors/host/volume_drivers/zfs/family.hpp"
#include "actors/host/volume_drivers/zfs/volume_config.hpp"
#include "actors/host/volume_drivers/zfs/write_queries.hpp"
#include "actors/host/volume_drivers/zfs/zpool.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/driver_pools/volume_pools.hpp"
#include "storage/threads/waits.hpp"

#include <algorithm>
#include <charconv>
#include <cstring>
#include <set>
#include <sstream>

namespace muster::zfs {

namespace {

using storage::checkpoint_stream;
using storage::volume_id;
using storage::volume_pool;

std::string dataset_of(const volume_pool& pool, const volume_id& id) {
  return pool.location + "/" + id.family + "/" + id.name;
}
std::string checkpoint_suffix(const volume_id& id) {
  return std::string(checkpoint_prefix) + id.name;
}
std::string released_mark(const std::string& name) { return released_property + ("=" + name); }

/// Makes a family's cleanup, which moves snapshots between datasets, exclusive of other operations.
/// Each family locks one byte of the pool's lock file.
class family_lock {
public:
  family_lock(const volume_pool& pool, const std::string& family)
      : file_(::open((pool.directory + "/" + storage::volume_pool_files + "/lock").c_str(),
                     O_RDWR | O_CREAT | O_CLOEXEC, 0600)) {
    constexpr std::size_t digits = 12;
    std::from_chars(family.data(), family.data() + std::min(family.size(), digits), offset_, 16);
  }
  [[nodiscard]] bool try_lock(short type) const {
    const struct flock range{type, SEEK_SET, offset_, 1, 0};
    return ::fcntl(file_.fd, F_OFD_SETLK, &range) == 0;
  }

private:
  storage::descriptor file_;
  off_t offset_ = 0;
};

template <class Work>
auto without_cleanup(const volume_pool& pool, const std::string& family, const Work& work)
    -> decltype(work()) {
  const family_lock lock(pool, family);
  const auto deadline = std::chrono::steady_clock::now() + command_timeout;
  while (!lock.try_lock(F_RDLCK)) {
    if (errno != EAGAIN || std::chrono::steady_clock::now() > deadline)
      return fail(errc::busy, "Failed to lock the dataset " + pool.location + "/" + family + ": " +
                                  std::strerror(errno));
    storage::pause(std::chrono::milliseconds(20), "the lock of the dataset " + family);
  }
  return work();
}

result<listing> list(const std::string& dataset) {
  const auto text = output_of({"zfs", "list", "-Hp", "-r", "-t", "filesystem,volume,snapshot", "-s",
                               "createtxg", "-o", listing_columns, dataset});
  if (text) return parse_listing(*text);
  return is_missing(text.error()) ? result<listing>(listing{}) : text.error();
}

/// Calls `work` with the family's listing, while no cleanup can run.
template <class Work>
auto with_listing(const volume_pool& pool, const std::string& family, const Work& work) {
  return without_cleanup(pool, family, [&]() -> decltype(work(listing{})) {
    const auto all = list(pool.location + "/" + family);
    return all ? work(*all) : all.error();
  });
}

/// Returns the snapshot whose name has the suffix `wanted`, or whose guid is `wanted`.
result<std::string> find_snapshot(const listing& all, const std::string& wanted) {
  for (const auto& one : all)
    if (wanted.starts_with('@') ? one.name.ends_with(wanted) : one.guid == wanted) return one.name;
  return fail(errc::not_found, "the ZFS snapshot " + wanted + " no longer exists");
}

/// Returns whether an anchor still refers to the dataset, in which case the dataset must not be
/// destroyed.
bool has_anchor(const volume_pool& pool, const std::string& dataset) {
  const auto file =
      pool.directory + "/" + storage::volume_pool_files + dataset.substr(dataset.rfind('/'));
  return ::faccessat(AT_FDCWD, file.c_str(), F_OK, AT_SYMLINK_NOFOLLOW) == 0 || errno != ENOENT;
}

status create_family(const volume_pool& pool, const std::string& family) {
  return run({"zfs", "create", "-u", "-o", released_mark(family), pool.location + "/" + family});
}

status clone_snapshot(const std::string& origin, const std::string& dataset) {
  const auto cloned = run({"zfs", "clone", origin, dataset});
  return cloned ? prepare_copy(dataset) : cloned;
}

status release_checkpoint(const listing& all, const volume_id& id) {
  const auto snapshot = find_snapshot(all, checkpoint_suffix(id));
  if (!snapshot) return ok();
  if (std::ranges::count(all, *snapshot, &entry::origin) == 0 && run({"zfs", "destroy", *snapshot}))
    return ok();
  // The snapshot is still in use, so the cleanup destroys it later.
  return run({"zfs", "rename", *snapshot,
              snapshot->substr(0, snapshot->find('@')) + std::string(origin_prefix) + id.name});
}

storage::volume_driver_facts describe_driver() {
  using namespace key_columns;
  constexpr value_kind source{
      "string", [](std::string_view v) { return parse_vdev(v) || is_dataset_name(v); }};
  constexpr value_kind copy_mode{
      "string", [](std::string_view v) { return v == "rebase" || units::flag(v).has_value(); }};
  return {
      "zfs",
      {{"zfs", package}, {"zpool", package}},
      {{"source", source, acts, harmless, denied,
        "Existing zpool or dataset, or comma-separated block devices with an optional prefix "
        "stripe=, mirror=, raidz1= or raidz2="},
       {"source.wipe", values::flag, acts, harmless, denied,
        "Whether the block device is wiped before the pool is created", "false"},
       {"size", values::size, acts, harmless, denied, "Size of the loop file that holds the pool"},
       {"zfs.pool_name",
        {"string", is_dataset_name},
        acts,
        harmless,
        denied,
        "Name of the zpool; by default that of the storage pool"},
       {"zfs.clone_copy", copy_mode, acts, harmless, denied,
        "Whether copies are clones; with false or rebase they share only the image with their "
        "source",
        "true"},
       {"zfs.export", values::flag, acts, harmless, denied,
        "Whether the zpool is exported when the member shuts down with its instances", "false"}},
      {"source", "size", "zfs.pool_name"},
      false,
      volume_keys(),
      check_volume};
}

class zfs_driver final : public storage::volume_driver {
public:
  const storage::volume_driver_facts& facts() const override { return facts_; }
  status check_config(const string_map& before, const string_map& config) const override {
    if (const auto name = value_in(before, "zfs.pool_name");
        !name.empty() && config.contains("zfs.pool_name") && name != config.at("zfs.pool_name"))
      return fail(errc::bad_request, "zfs.pool_name cannot be changed");
    return ok();
  }

  status check_source(const storage::pool_source& source) const override {
    return zfs::check_source(source);
  }

  result<storage::opened_pool> open_pool(const storage::pool_source& source) const override {
    return zfs::open_pool(source);
  }
  status destroy_pool(const storage::pool_source& source) const override {
    return zfs::destroy_pool(source);
  }
  status close_pool(const volume_pool& pool) const override {
    return units::is_true(storage::pool_setting(pool, "zfs.export")) ? export_zpool(pool) : ok();
  }

  result<std::string> find_damage(const storage::pool_source& source) const override {
    return zfs::find_damage(source);
  }
  bool is_stalled(const storage::pool_source& source) const override {
    return is_suspended(source);
  }

  result<storage::pool_space> measure(const volume_pool& pool) const override {
    const auto total = reserve_metadata_space(pool.location);
    MUSTER_TRY(total);
    return storage::pool_space{*total};
  }

  status maintain(const volume_pool& pool) const override {
    const auto all = list(pool.location);
    MUSTER_TRY(all);
    std::map<std::string, listing> families;
    const auto start = pool.location.size() + 1;
    for (const auto& one : *all)
      if (one.name.starts_with(pool.location + "/"))
        families[one.name.substr(start, one.name.find_first_of("/@", start) - start)].push_back(
            one);
    status reclaimed = ok();
    for (const auto& [family, entries] : families) {
      if (const auto snapshot = blocking_snapshot(entries); !snapshot.empty())
        reclaimed = fail(errc::refused,
                         "the space of a deleted volume cannot be freed, because muster did not "
                         "create its snapshot " +
                             snapshot + ": destroy that snapshot if you no longer need it");
      if (const auto done = cleanup_steps(entries).empty() ? ok() : reclaim(pool, family); !done)
        reclaimed = done;
    }
    return reclaimed;
  }

  result<storage::mount_arguments> activate(const volume_pool& pool,
                                            const volume_id* id) const override {
    const auto device = id ? device_of(dataset_of(pool, *id)) : std::string{};
    MUSTER_TRY(device);
    if (!device->empty()) return host::mount_arguments_of(*device);
    return storage::mount_arguments{id ? dataset_of(pool, *id) : metadata_of(pool.location), "zfs"};
  }

  status create(const volume_pool& pool, const volume_id& id,
                const string_map& config) const override {
    return without_cleanup(pool, id.family, [&] {
      const auto made = create_family(pool, id.family);
      return made ? create_dataset(dataset_of(pool, id), config) : made;
    });
  }

  status clone(const volume_pool& pool, const volume_id& from, const volume_id& id) const override {
    if (from.is_checkpoint)
      return with_listing(pool, id.family, [&](const listing& all) {
        const auto origin = find_snapshot(all, checkpoint_suffix(from));
        return origin ? clone_snapshot(*origin, dataset_of(pool, id)) : origin.error();
      });
    return without_cleanup(pool, id.family, [&] {
      const auto origin = dataset_of(pool, from) + std::string(origin_prefix) + id.name;
      const auto taken = run({"zfs", "snapshot", origin});
      return taken ? clone_snapshot(origin, dataset_of(pool, id)) : taken;
    });
  }

  bool wants_full_copies(const volume_pool& pool) const override {
    const auto mode = storage::pool_setting(pool, "zfs.clone_copy");
    return !mode.empty() && !units::is_true(mode);
  }

  /// Both snapshots have no clones, so the cleanup destroys them.
  status copy(const volume_pool& pool, const volume_id& from, const volume_id& id) const override {
    const auto suffix = std::string(origin_prefix) + id.name;
    const auto transfer = [&]() -> status {
      MUSTER_TRY(run({"zfs", "snapshot", dataset_of(pool, from) + suffix}));
      MUSTER_TRY(create_family(pool, id.family));
      MUSTER_TRY(send_and_receive(dataset_of(pool, from) + suffix, dataset_of(pool, id) + suffix));
      return prepare_copy(dataset_of(pool, id));
    };
    return without_cleanup(pool, from.family,
                           [&] { return without_cleanup(pool, id.family, transfer); });
  }

  /// `refquota` is always set, because `quota` ignores the data that a clone shares with its
  /// origin.
  status set_limit(const volume_pool& pool, const volume_id& id, std::uint64_t bytes,
                   const string_map& config) const override {
    const auto limit = bytes == 0 ? "none" : std::to_string(bytes);
    return run({"zfs", "set", "refquota=" + limit,
                "quota=" + (counts_snapshots(config) ? limit : "none"), dataset_of(pool, id)});
  }

  std::optional<std::uint64_t> used_bytes(const storage::mounted_volume& volume) const override {
    if (!counts_snapshots(volume.config)) return std::nullopt;
    const auto text = property_of(dataset_of(volume.pool, volume.id), "referenced,usedbysnapshots");
    std::uint64_t current = 0;
    std::uint64_t earlier = 0;
    if (!text || !(std::istringstream(*text) >> current >> earlier)) return std::nullopt;
    return current + earlier;
  }

  status configure(const storage::mounted_volume& volume) const override {
    return configure_dataset(dataset_of(volume.pool, volume.id), volume);
  }

  status grow(const storage::mounted_volume& volume) const override {
    const auto dataset = dataset_of(volume.pool, volume.id);
    const auto device = device_of(dataset);
    MUSTER_TRY(device);
    return host::grow_file_system(*device, volume.path, [&](std::uint64_t bytes) {
      return run({"zfs", "set", "volsize=" + std::to_string(bytes), dataset});
    });
  }

  status release(const volume_pool& pool, const volume_id& id) const override {
    return with_listing(pool, id.family, [&](const listing& all) {
      // A received checkpoint has a dataset too.
      const auto own = std::ranges::find(all, dataset_of(pool, id), &entry::name);
      auto done = ok();
      if (own != all.end() && own->is_partial)
        done = run({"zfs", "receive", "-A", own->name});
      else if (own != all.end() && !own->is_released)
        done = run({"zfs", "set", released_mark(id.name), "com.sun:auto-snapshot=false",
                    "reservation=none", "refreservation=none", own->name});
      return done && id.is_checkpoint ? release_checkpoint(all, id) : done;
    });
  }

  status reclaim(const volume_pool& pool, const std::string& family) const override {
    const family_lock lock(pool, family);
    if (!lock.try_lock(F_WRLCK))
      return ok();  // the family is in use, so `maintain` does this later
    std::set<std::vector<std::string>> failed;
    for (status last_error = ok();;) {
      auto all = list(pool.location + "/" + family);
      MUSTER_TRY(all);
      for (auto& one : *all) one.is_released = one.is_released && !has_anchor(pool, one.name);
      auto steps = cleanup_steps(*all);
      std::erase_if(steps, [&](const auto& step) { return failed.contains(step); });
      if (steps.empty()) return last_error;
      if (const auto done = run(steps.front()); !done) {
        failed.insert(steps.front());
        last_error = done;
      }
    }
  }

  result<std::string> capture(const volume_pool& pool, const volume_id& of,
                              const volume_id& id) const override {
    return without_cleanup(pool, id.family, [&] {
      const auto snapshot = dataset_of(pool, of) + checkpoint_suffix(id);
      const auto taken = run({"zfs", "snapshot", snapshot});
      return taken ? property_of(snapshot, "guid") : taken.error();
    });
  }

  bool detects_changes_quickly() const override { return true; }
  status flush(const volume_pool& pool) const override {
    return sync_zpool(zpool_of(pool.location));
  }

  result<bool> has_changed(const volume_pool& pool, const volume_id& of,
                           const volume_id& since) const override {
    return was_written_since(dataset_of(pool, of), checkpoint_suffix(since));
  }

  result<std::uint64_t> size_of(const volume_pool& pool,
                                const volume_id& checkpoint) const override {
    return with_listing(pool, checkpoint.family, [&](const listing& all) -> result<std::uint64_t> {
      const auto snapshot = find_snapshot(all, checkpoint_suffix(checkpoint));
      const auto bytes = snapshot ? property_of(*snapshot, "referenced") : snapshot;
      MUSTER_TRY(bytes);
      return units::number(*bytes).value_or(0);
    });
  }

  result<std::vector<std::string>> history(const volume_pool& pool,
                                           const volume_id& checkpoint) const override {
    return with_listing(pool, checkpoint.family,
                        [&](const listing& all) -> result<std::vector<std::string>> {
                          const auto snapshot = find_snapshot(all, checkpoint_suffix(checkpoint));
                          MUSTER_TRY(snapshot);
                          return history_of(all, *snapshot);
                        });
  }

  status send(const volume_pool& pool, const std::string& family,
              const checkpoint_stream& stream) const override {
    return with_listing(pool, family, [&](const listing& all) -> status {
      if (!stream.resume_token.empty())
        return host::run_attached({"zfs", "send", "-t", stream.resume_token}, package);
      const auto snapshot = find_snapshot(all, stream.state);
      MUSTER_TRY(snapshot);
      if (stream.base_state.empty())
        return host::run_attached({"zfs", "send", "-Lc", *snapshot}, package);
      const auto base = find_snapshot(all, stream.base_state);
      return base ? host::run_attached({"zfs", "send", "-Lc", "-i", *base, *snapshot}, package)
                  : base.error();
    });
  }

  /// Each stream becomes a new dataset, so a replica is never rolled back or changed in place.
  status receive(const volume_pool& pool, const volume_id& id,
                 const checkpoint_stream& stream) const override {
    return with_listing(pool, id.family, [&](const listing& all) -> status {
      MUSTER_TRY(all.empty() ? create_family(pool, id.family) : ok());
      std::vector<std::string> command{"zfs", "receive", "-s", "-u"};
      if (stream.resume_token.empty() && !stream.base_state.empty()) {
        const auto base = find_snapshot(all, stream.base_state);
        MUSTER_TRY(base);
        command.insert(command.end(), {"-o", "origin=" + *base});
      }
      command.push_back(dataset_of(pool, id) + checkpoint_suffix(id));
      return host::run_attached(command, package);
    });
  }

  result<std::string> resume_token(const volume_pool& pool, const volume_id& id) const override {
    const auto token = property_of(dataset_of(pool, id), "receive_resume_token");
    return token && *token == "-" ? fail(errc::not_found, "the transfer cannot be resumed") : token;
  }

private:
  const storage::volume_driver_facts facts_ = describe_driver();
};

}  // namespace

const storage::volume_driver& driver() {
  static const zfs_driver instance;
  return instance;
}

}  // namespace muster::zfs
