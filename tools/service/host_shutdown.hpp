#pragma once
#include "actors/instances/drivers/drivers.hpp"

namespace muster::tools {

/// Ends containers before their server goes down: highest boot.stop.priority first, those of one
/// priority together. Each has boot.host_shutdown_timeout to end by itself, then it is killed; none
/// waits so long that the service gives up. @errors errc::refused names those that still run
status end_in_order(const instances::instance_drivers& drivers,
                    const std::vector<instances::container>& all);

}  // namespace muster::tools
