#pragma once
#include "schemas/basic/result.hpp"

#include <cstdint>
#include <string>
#include <vector>

struct archive_entry;

namespace muster::storage {

/// Incus shifts the owners of a custom volume on its disk to the ids of an unprivileged container,
/// and exports the shifted ids. This class converts them back to the ids that a container sees.
class shifted_owners {
public:
  /// Reads volatile.idmap.last of the volume or snapshot in the backup's directory `below`.
  static result<shifted_owners> of_volume(const std::string& backup, const std::string& below);
  /// Converts the owner, the group, and the ids in the ACLs and the capabilities of a file.
  void unshift(archive_entry* file) const;

private:
  struct range {
    bool is_uid;
    bool is_gid;
    std::int64_t host;
    std::int64_t inside;
    std::int64_t count;
  };
  [[nodiscard]] std::int64_t inside(std::int64_t id, bool is_uid) const;
  void unshift_attribute(const std::string& name, std::string& value) const;

  std::vector<range> ranges_;
};

}  // namespace muster::storage
