#pragma once
#include "schemas/box/container.hpp"

/// What an instance has of its image beside the root: metadata.yaml and templates. They are the
/// image's until somebody changes them; then they lie in the configuration of the instance, and go
/// wherever it goes.
namespace muster::instances {

constexpr const char* own_metadata_key = "volatile.image.metadata";
constexpr const char* own_templates_key = "volatile.image.templates";  ///< "own": those below
constexpr const char* own_template_prefix = "volatile.image.template.";

/// YAML; empty: there is none.
std::string metadata_of(const container& c);
/// The same as JSON; all values are texts but those that Incus has as numbers and flags.
/// @errors errc::corrupt
result<std::string> metadata_as_json(const std::string& yaml);
/// Names of templates become names of files.
bool is_template_name(std::string_view name);
/// By name.
string_map templates_of(const container& c);

}  // namespace muster::instances
