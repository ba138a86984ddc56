#pragma once
#include "actors/workflows/placement/placement_messages.hpp"

/// Loads in the JSON that members of the second format exchange, so that all members know each
/// other's load during an upgrade. Remove this together with the support for that format.
namespace muster::workflows {

std::string legacy_text_of(const member_load& l);
/// Parses a load in the older format.
/// @errors errc::bad_request
result<member_load> parse_legacy_load(const std::string& json);

}  // namespace muster::workflows
