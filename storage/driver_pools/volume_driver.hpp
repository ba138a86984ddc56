#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/config_key.hpp"
#include "schemas/records.hpp"

#include <optional>
#include <span>

namespace muster::storage {

class shared_storage;
class volume_driver;

/// A mounted pool of a volume driver.
struct volume_pool {
  const volume_driver* driver = nullptr;
  std::string directory;  ///< the mount point of the pool's own file system
  std::string location;   ///< the driver's name for the pool, such as a ZFS dataset
};

/// Identifies a volume or a checkpoint within its pool.
struct volume_id {
  std::string family;  ///< shared by a volume, its clones and their checkpoints
  std::string name;
  /// A checkpoint is a read-only state of a volume. It can be cloned and sent, but not mounted.
  bool is_checkpoint = false;
};

struct mounted_volume {
  volume_pool pool;
  volume_id id;
  std::string path;
  string_map config;  ///< the values of the driver's `volume_keys`, and `size` if it is reserved
};

/// The configuration of a pool on this member.
struct pool_source {
  std::string name;
  string_map config;
  std::string default_file;  ///< the loop file to use if `source` is not set
  bool is_new = false;       ///< only a new pool may be created or wiped
  std::string cluster{};     ///< the cluster's UUID
  std::string server{};      ///< this member's name
  string_map before{};       ///< the configuration that was last applied
};

/// The arguments of mount(2).
struct mount_arguments {
  std::string source;
  std::string type;
  std::string options{};
  unsigned long flags = 0;
};

struct pool_space {
  std::uint64_t total = 0;
  /// Unset if the pool's own file system reports the free space of the whole pool.
  std::optional<std::uint64_t> free{};
};

struct opened_pool {
  std::string location;
  string_map chosen;  ///< the member-specific keys, with the defaults that the driver chose
};

/// One stream between two members. A state is the name that all copies of a checkpoint share.
struct checkpoint_stream {
  std::string state;
  std::string base_state;    ///< empty for a full copy
  std::string resume_token;  ///< empty unless the stream continues an interrupted stream
};

struct volume_driver_facts {
  std::string_view name;
  string_map programs;  ///< the Debian package of each program that the driver needs
  std::vector<config_key> keys;
  std::vector<std::string_view> chosen_keys;
  /// Whether all volumes are thin block devices. The file system on a device enforces its limit, so
  /// the driver implements `grow` instead of `set_limit`.
  bool has_block_volumes = false;
  /// The keys of custom volumes that only this driver has.
  std::vector<config_key> volume_keys{};
  /// Checks the combination of a volume's keys, without I/O. May be null.
  status (*check_volume)(const string_map& config) = nullptr;
};

/// A storage driver that gives each root disk, custom volume and snapshot a file system of its own.
/// All methods block, and may be called by several processes at once.
class volume_driver {
public:
  virtual ~volume_driver() = default;
  [[nodiscard]] virtual const volume_driver_facts& facts() const = 0;
  /// Checks a change of the pool's keys, without I/O.
  [[nodiscard]] virtual status check_config(const string_map& before,
                                            const string_map& config) const = 0;

  /// Checks that the source of a new pool exists on this server or would be created. Creates
  /// nothing.
  [[nodiscard]] virtual status check_source(const pool_source& /*source*/) const { return ok(); }
  /// Creates, imports or grows the pool. Idempotent.
  [[nodiscard]] virtual result<opened_pool> open_pool(const pool_source& source) const = 0;
  /// Destroys what `open_pool` has created. Fails if the pool still holds anything else.
  [[nodiscard]] virtual status destroy_pool(const pool_source& source) const = 0;
  /// Lets go of the pool if its keys ask for that. Runs at shutdown, after all instances have
  /// stopped.
  [[nodiscard]] virtual status close_pool(const volume_pool& /*pool*/) const { return ok(); }
  /// Returns what is wrong with the pool's disks, or an empty text.
  [[nodiscard]] virtual result<std::string> find_damage(const pool_source& source) const = 0;
  /// Returns whether any access to the pool would block. Does not block itself.
  [[nodiscard]] virtual bool is_stalled(const pool_source& /*source*/) const { return false; }
  /// Frees the space of all released volumes. The error names what prevents that.
  [[nodiscard]] virtual status maintain(const volume_pool& pool) const = 0;
  [[nodiscard]] virtual result<pool_space> measure(const volume_pool& pool) const = 0;
  /// Prepares a volume for mounting, or the pool's own file system if `id` is null. Idempotent.
  [[nodiscard]] virtual result<mount_arguments> activate(const volume_pool& pool,
                                                         const volume_id* id) const = 0;
  /// Returns null unless all members use the same storage. A shared pool has no file system of its
  /// own: each member keeps the pool's directory in its data directory.
  [[nodiscard]] virtual const shared_storage* shared() const { return nullptr; }

  [[nodiscard]] virtual status create(const volume_pool& pool, const volume_id& id,
                                      const string_map& config) const = 0;
  /// Creates the volume `id` with the contents of a volume or checkpoint.
  [[nodiscard]] virtual status clone(const volume_pool& pool, const volume_id& from,
                                     const volume_id& id) const = 0;
  /// Returns whether the copies that users request are made by `copy` instead of `clone`.
  [[nodiscard]] virtual bool wants_full_copies(const volume_pool& /*pool*/) const { return false; }
  /// Like `clone`, but `id` is the first volume of a new family, and shares no data with its
  /// source.
  [[nodiscard]] virtual status copy(const volume_pool& pool, const volume_id& from,
                                    const volume_id& id) const;
  /// @param bytes 0 removes the limit
  [[nodiscard]] virtual status set_limit(const volume_pool& pool, const volume_id& id,
                                         std::uint64_t bytes, const string_map& config) const;
  /// Applies the values of `volume_keys`. A missing key returns to its default.
  [[nodiscard]] virtual status configure(const mounted_volume& volume) const;
  /// Returns the bytes that the volume holds, if statvfs does not report them.
  [[nodiscard]] virtual std::optional<std::uint64_t> used_bytes(
      const mounted_volume& /*volume*/) const {
    return std::nullopt;
  }
  /// Doubles the size of a block volume.
  [[nodiscard]] virtual status grow(const mounted_volume& volume) const;
  /// Durably marks a volume or checkpoint for deletion. Succeeds if the object does not exist.
  [[nodiscard]] virtual status release(const volume_pool& pool, const volume_id& id) const = 0;
  /// Frees the space of a family's released objects, as far as no other object needs their data.
  [[nodiscard]] virtual status reclaim(const volume_pool& pool,
                                       const std::string& family) const = 0;

  // The remaining methods serve replicas, which a shared pool does not have.

  /// Creates the checkpoint `id` of a volume, and returns its state.
  [[nodiscard]] virtual result<std::string> capture(const volume_pool& pool, const volume_id& of,
                                                    const volume_id& id) const;
  /// Returns whether `flush` and `has_changed` are cheap enough to be called every second.
  [[nodiscard]] virtual bool detects_changes_quickly() const { return false; }
  /// Makes all earlier writes visible to `has_changed`.
  [[nodiscard]] virtual status flush(const volume_pool& pool) const;
  [[nodiscard]] virtual result<bool> has_changed(const volume_pool& pool, const volume_id& of,
                                                 const volume_id& since) const;
  [[nodiscard]] virtual result<std::uint64_t> size_of(const volume_pool& pool,
                                                      const volume_id& checkpoint) const;
  /// Returns the checkpoint's state, followed by the states that can be its base, the newest first.
  [[nodiscard]] virtual result<std::vector<std::string>> history(const volume_pool& pool,
                                                                 const volume_id& checkpoint) const;
  /// Writes a stream to stdout.
  [[nodiscard]] virtual status send(const volume_pool& pool, const std::string& family,
                                    const checkpoint_stream& stream) const;
  /// Reads exactly one stream from stdin, and stores it durably as the checkpoint `id`.
  [[nodiscard]] virtual status receive(const volume_pool& pool, const volume_id& id,
                                       const checkpoint_stream& stream) const;
  /// Returns the token with which an interrupted `receive` can continue.
  [[nodiscard]] virtual result<std::string> resume_token(const volume_pool& pool,
                                                         const volume_id& id) const;
};

/// The drivers of this program. Drivers run programs and therefore live in a higher layer; `main`
/// sets this list before any thread starts.
inline std::span<const volume_driver* const> registered_volume_drivers;

}  // namespace muster::storage
