#pragma once
#include "storage/driver_pools/shared_storage.hpp"

/// The catalog, the connections and the files of an RBD pool.
namespace muster::ceph {

const storage::shared_storage& rbd_storage();

std::string image_of(const storage::volume_id& id);

/// An image that the kernel has mapped.
struct mapping {
  std::string number;
  [[nodiscard]] std::string device() const { return "/dev/rbd" + number; }
  /// Returns the content of a file in sysfs.
  [[nodiscard]] std::string attribute(const char* name) const;
};
/// @errors errc::not_found
result<mapping> mapping_of(const storage::volume_id& id);

/// Parses the output of `rados listomapvals`.
result<storage::catalog_entries> parse_entries(const std::string& text);

}  // namespace muster::ceph
