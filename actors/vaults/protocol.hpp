#pragma once
#include "schemas/records.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

/// The messages of the vaults actor.
namespace muster::workflows {

/// Timer message: start the backup runs and checks that are due.
struct check_vaults {};
/// A scheduled run or check has ended.
struct vault_work_done {
  object_id vault;
};
/// A worker has done the part of a check that waits for Raft or for storage.
struct vaults_checked {};
using vaults_handle = caf::typed_actor<caf::reacts_to<check_vaults>, caf::reacts_to<vaults_checked>,
                                       caf::reacts_to<vault_work_done>>;

}  // namespace muster::workflows

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::check_vaults)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::vault_work_done)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::vaults_checked)
