#pragma once
#include "schemas/box/container.hpp"

namespace muster::instances {

/// Returns whether a start or a hot-plug has failed because of the member, not because of the
/// instance's configuration or programs. Accesses the instance's pool.
bool is_fault_of_host(const container& c, const failure& why);

}  // namespace muster::instances
