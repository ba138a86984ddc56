#pragma once

namespace muster::state {

/// The instance key with the name of the member that a new instance was placed on, while its files
/// are still on the member that has created them. The instance cannot start until its owner
/// changes, which removes the key. Set from format level 12.
constexpr const char* destination_key = "volatile.move.destination";

}  // namespace muster::state
