#pragma once
#include "schemas/basic/result.hpp"

#include <string>
#include <string_view>

namespace muster::tools {

/// Returns a JSON answer of the API without secrets. A configuration value is shown only if its key
/// table declares it harmless. Descriptions, keys in PEM and passwords in URLs are masked as well.
/// @param tables the key table of the answer's objects, such as "instance". With "storage-" and
/// "network-", each object's driver or type completes the name.
result<std::string> masked(const std::string& json, std::string_view tables);

}  // namespace muster::tools
