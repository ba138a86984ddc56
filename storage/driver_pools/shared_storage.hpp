#pragma once
#include "storage/driver_pools/volume_driver.hpp"

#include <map>
#include <set>

namespace muster::storage {

/// Says which volume an owner uses for a disk.
struct catalog_entry {
  std::string volume;
  std::string client{};  ///< the owner's connection; empty if the owner has let go of the volume
  bool operator==(const catalog_entry&) const = default;
};
/// The entries of one disk by fencing token. The last entry is that of the newest owner.
using catalog_entries = std::map<std::string, catalog_entry>;

/// The only token of a volume that all members can use at once. Its entry names no client.
inline constexpr const char* concurrent_token = "all";

/// The additional methods of a driver whose storage all members can access. The storage holds a
/// *catalog*, by which a new owner finds a disk's volume and the former owner's connection. Each
/// access to the catalog must be atomic and linearizable.
class shared_storage {
public:
  virtual ~shared_storage() = default;

  [[nodiscard]] virtual result<catalog_entries> read_entries(const volume_pool& pool,
                                                             const std::string& disk) const = 0;
  [[nodiscard]] virtual status write_entry(const volume_pool& pool, const std::string& disk,
                                           const std::string& token,
                                           const catalog_entry& entry) const = 0;
  /// Removes the entry only if it still names the volume.
  [[nodiscard]] virtual status remove_entry(const volume_pool& pool, const std::string& disk,
                                            const std::string& token,
                                            const volume_id& id) const = 0;

  /// Returns this member's connection to an active volume. No other volume uses that connection.
  [[nodiscard]] virtual result<std::string> client_of(const volume_pool& pool,
                                                      const volume_id& id) const = 0;
  /// Makes the storage reject the connection. This takes effect before any I/O of a volume that is
  /// activated afterwards.
  [[nodiscard]] virtual status revoke(const volume_pool& pool, const std::string& client) const = 0;
  /// Repeats the revocations that the storage would end early. The error names those that are left.
  [[nodiscard]] virtual status renew_revocations(const volume_pool& /*pool*/) const { return ok(); }
  /// Tries `revoke` on a connection that does not exist.
  /// @errors errc::forbidden: it does not work; any other error leaves that open
  [[nodiscard]] virtual status try_revocation(const volume_pool& /*pool*/) const { return ok(); }
  /// Closes this member's connection to an unmounted volume, if there is one.
  [[nodiscard]] virtual status deactivate(const volume_pool& pool, const volume_id& id) const = 0;
  /// Like `volume_driver::release`, but `reclaim` only deactivates the volume.
  [[nodiscard]] virtual status disown(const volume_pool& pool, const volume_id& id) const = 0;

  /// Files that any member can load. A file appears under its name only when it is complete.
  [[nodiscard]] virtual result<std::set<std::string>> list_files(const volume_pool& pool) const = 0;
  [[nodiscard]] virtual status store_file(const volume_pool& pool, const std::string& name,
                                          const std::string& from) const = 0;
  [[nodiscard]] virtual status load_file(const volume_pool& pool, const std::string& name,
                                         const std::string& to) const = 0;
  [[nodiscard]] virtual status remove_file(const volume_pool& pool,
                                           const std::string& name) const = 0;
};

}  // namespace muster::storage
