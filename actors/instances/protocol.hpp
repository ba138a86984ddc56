#pragma once
#include "actors/instances/boot_order.hpp"
#include "actors/instances/orders.hpp"
#include "actors/instances/upkeep_jobs.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <set>

/// The messages of the instances actor.
namespace muster::instances {

struct begin_order {
  order_ptr what;
};

struct order_done {
  order_ptr what;
  status how = ok();
};

/// Compares the instances with their records.
struct look_now {
  bool is_periodic = true;
};
/// A failover has given instances to this member.
struct instances_arrived {};
/// Snapshots or backups of these instances and volumes have changed, on any member.
struct snapshots_changed {
  std::set<object_id> of;
};
/// The order has waited behind other orders for its whole timeout.
struct lose_patience {
  order_ptr what;
};

/// A quorum has confirmed this member's records.
struct identity_confirmed {
  std::string identity;  ///< see `identity_of`; empty if the confirmation has failed
};
struct boot_planned {
  std::optional<boot_order> order;  ///< absent if a write has failed
  std::set<object_id> held;
};

/// The processes and files of the instances in one pool.
struct observation {
  std::set<object_id> asked{};
  std::map<object_id, found> found_here{};
  std::uint64_t began_at = 0;  ///< `instances_state::work_ended` when the observation began
};
struct pool_observed {
  std::string pool;
  observation seen;
  std::vector<object_id> unplugged{};  ///< the VMs whose guests have released a device
};

struct correction_done {
  std::string pool;
  correction_result result;
};
struct pool_maintained {
  std::string pool;
  pool_upkeep_result result;
};
struct member_maintained {
  std::vector<std::string> pools_without_sizes;
};
struct trash_checked {
  std::string pool;
  bool was_swept = false;
};

using instances_handle = caf::typed_actor<
    caf::reacts_to<begin_order>, caf::reacts_to<order_done>, caf::reacts_to<lose_patience>,
    caf::reacts_to<look_now>, caf::reacts_to<instances_arrived>, caf::reacts_to<snapshots_changed>,
    caf::reacts_to<identity_confirmed>, caf::reacts_to<boot_planned>, caf::reacts_to<pool_observed>,
    caf::reacts_to<correction_done>, caf::reacts_to<pool_maintained>,
    caf::reacts_to<member_maintained>, caf::reacts_to<trash_checked>>;

}  // namespace muster::instances

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::instances::begin_order)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::instances::order_done)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::instances::look_now)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::instances::lose_patience)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::instances::instances_arrived)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::instances::snapshots_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::instances::identity_confirmed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::instances::boot_planned)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::instances::pool_observed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::instances::correction_done)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::instances::pool_maintained)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::instances::member_maintained)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::instances::trash_checked)
