#pragma once
#include "actors/workflows/placement/placement_messages.hpp"

/// Encodes and parses a member's load in the JSON that the release with format level
/// `levels::second` uses, so that all members know each other's load during an upgrade. Remove this
/// file together with the support for that level.
namespace muster::workflows {

std::string legacy_text_of(const member_load& l);
/// Parses a member's load from the JSON of older members (see `legacy_text_of`).
/// @errors errc::bad_request
result<member_load> parse_legacy_load(const std::string& json);

}  // namespace muster::workflows
