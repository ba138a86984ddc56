#pragma once
#include "actors/state/rules.hpp"

/// Custom volumes, and what is kept of them and of instances.
namespace muster::state {

table_rules instance_snapshot_rules();
table_rules backup_rules();
table_rules volume_rules();
table_rules volume_snapshot_rules();

}  // namespace muster::state
