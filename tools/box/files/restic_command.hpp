#pragma once
#include "schemas/box/requests.hpp"

namespace muster::instances {

status run_restic(const box::restic& request);

}  // namespace muster::instances
