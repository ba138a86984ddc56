#pragma once
#include "schemas/basic/result.hpp"

#include <map>
#include <string>

namespace muster::storage {

/// What `backup/index.yaml` of a tarball says of an instance, as JSON.
/// @errors errc::bad_request, errc::too_large
result<std::string> read_backup_index(const std::string& path);

/// Returns "metadata.yaml" and "templates/NAME" of the container in a backup.
/// @errors errc::too_large above 64 KiB in total, errc::bad_request
result<std::map<std::string, std::string>> read_backup_templates(const std::string& path);

}  // namespace muster::storage
