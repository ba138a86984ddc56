#pragma once
#include "schemas/basic/result.hpp"

#include <archive_entry.h>

#include <string>
#include <vector>

namespace muster::storage {

/// Restores the POSIX ACLs that an archive stores as extended attributes, which libarchive skips.
/// They are set after the extraction, so that no extracted file inherits a default ACL.
class deferred_acls {
public:
  /// @errors errc::too_large
  status add(archive_entry* entry);
  /// Sets the ACLs below the current directory, without following symbolic links.
  [[nodiscard]] status apply() const;

private:
  struct acl {
    std::string path;
    std::string attribute;
    std::string value;
  };
  std::vector<acl> acls_;
  std::size_t bytes_ = 0;
};

}  // namespace muster::storage
