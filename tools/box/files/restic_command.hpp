#pragma once
#include "schemas/box/requests.hpp"

#include <functional>

namespace muster::instances {

/// @param afterwards completes the restored files before they are synced
status run_restic(const box::restic& request, const std::function<status()>& afterwards);

}  // namespace muster::instances
