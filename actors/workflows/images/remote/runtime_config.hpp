#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/tables.hpp"

namespace muster::workflows {

/// Converts an OCI runtime's config.json to image properties: see schemas/applications.hpp.
/// @errors errc::bad_request
result<string_map> properties_in_runtime_config(const std::string& json);
/// Converts the Docker health check in an image's own configuration to image properties.
string_map health_check_in(const std::string& json);
/// Returns the property for the HOME variable of an OCI image configuration, if the image sets that
/// variable. In config.json, umoci replaces the value by the user's entry in /etc/passwd.
string_map home_directory_in(const std::string& json);

}  // namespace muster::workflows
