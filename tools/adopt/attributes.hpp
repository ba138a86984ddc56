#pragma once
#include "tools/adopt/import_plan.hpp"

struct archive_entry;

/// Finds the file types and attributes in an archive that are lost when it is imported as a
/// container.
namespace muster::adopt {

/// Replaces the user and group names in the entry's ACLs by numeric ids, and removes ACL entries
/// whose id is unknown. tar stores the names of the server that made the archive, so only the ids
/// that are fixed in Debian can be resolved.
/// @returns the ACL entries that were removed, such as "user alice"
std::vector<std::string> resolve_acl_names(archive_entry* entry);

/// Reads a whole tarball, and adds to `left_out` what the import will lose. Returns the total size
/// of its files.
/// @errors errc::bad_request: the tarball is damaged
result<std::uint64_t> survey_tarball(const std::string& file, std::vector<std::string>& left_out);

}  // namespace muster::adopt
