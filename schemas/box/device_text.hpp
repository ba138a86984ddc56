#pragma once
#include "schemas/box/container.hpp"

/// Converts the values of disks and proxy devices to and from text. Device records store these
/// forms and outlive an upgrade, so the forms must not change. An empty text is an unset value.
namespace muster::instances::device_text {

/// Parses a user or group ID. A number that is too large becomes UINT32_MAX, which is no valid ID.
std::optional<unsigned> parse_id(std::string_view text);
std::string format_id(std::optional<unsigned> id);

/// Parses an octal file mode.
std::optional<unsigned> parse_mode(std::string_view text);
std::string format_mode(std::optional<unsigned> mode);

/// Parses "c|b MAJOR MINOR MODE UID GID". A device number that is not set is -1.
std::optional<device_node> parse_node(const std::string& text);
std::string format_node(const std::optional<device_node>& node);

/// Parses a name of mount(8), such as "rslave".
mount_propagation parse_propagation(std::string_view text);
std::string format_propagation(mount_propagation propagation);

/// Returns whether the value of a proxy device's `bind` stands for the instance.
bool binds_inside(std::string_view bind);

}  // namespace muster::instances::device_text
