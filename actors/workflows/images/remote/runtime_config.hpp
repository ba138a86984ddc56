#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/tables.hpp"

namespace muster::workflows {

/// What config.json says, as OCI's runtimes have it, as properties of an image: see
/// schemas/applications.hpp. @errors errc::bad_request
result<string_map> properties_in_runtime_config(const std::string& json);
/// The same of the health check in an image's own configuration, as Docker has it.
string_map health_check_in(const std::string& json);

}  // namespace muster::workflows
