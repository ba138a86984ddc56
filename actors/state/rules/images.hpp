#pragma once
#include "schemas/state_view.hpp"

/// The rules for adding and deleting images.
namespace muster::state {

/// All projects share one unpacked copy of an image, so they must divide its bytes in the same way.
status may_create_image(const state_view& s, const object& row);
/// Refuses to delete an image that a running application needs.
status may_erase_image(const state_view& s, const object& row);
/// Returns the record that replaces a deleted image which a failover needs. Returns nothing for any
/// other object.
std::optional<image> image_kept_after_deletion(const state_view& s, const object& row);
/// Returns whether an application or a failover may need the image, which must then outlast an
/// update and its expiry.
bool is_image_needed(const state_view& s, const image& i);

}  // namespace muster::state
