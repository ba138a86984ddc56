#pragma once
#include "schemas/records.hpp"

#include <string>
#include <string_view>

namespace muster::instances {

/// What templates may ask for.
struct template_values {
  string_map names;  ///< "instance.name", "properties.default"
  string_map config;
};

/// A template of an image, as text: `{{ value }}`, `{% if %}` with its branches, comments, the
/// function config_get and a few filters. It reads no files, whatever it says.
/// @errors errc::bad_request names what is not known, errc::too_large
result<std::string> render_template(std::string_view text, const template_values& values);

}  // namespace muster::instances
