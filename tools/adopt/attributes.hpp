#pragma once
#include "tools/adopt/import_plan.hpp"

struct archive_entry;

/// File types and attributes in an archive that a container does not get.
namespace muster::adopt {

/// Gives the entry's ACLs numeric ids, and removes what has none. tar writes names, which are those
/// of the server that made the archive; only the ids that Debian fixes are known here.
/// @returns the entries that were removed, such as "user:alice"
std::vector<std::string> resolve_acl_names(archive_entry* entry);

/// Reads a whole tarball, and lists what will be lost. Returns the bytes of its files.
/// @errors errc::bad_request: it is damaged
result<std::uint64_t> survey_tarball(const std::string& file, std::vector<std::string>& left_out);

}  // namespace muster::adopt
