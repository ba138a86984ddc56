#pragma once
#include "actors/workflows/context.hpp"

/// Provides the volumes that the devices of a recovered instance name. The functions block, and the
/// caller holds the lock of `begin_recovery`.
namespace muster::workflows {

/// Recovers each volume of the instance whose files are stored on this member without a record.
/// Returns the last failure.
status recover_volumes_named_by(const context& ctx, const caller& by, const instance& i);
/// Creates a record without files for each volume that this member does not have. The instance can
/// then be recovered, and does not start until the volume is restored or detached.
status record_missing_volumes(const context& ctx, const caller& by, const instance& i);

}  // namespace muster::workflows
