#pragma once
#include "actors/instances/orders.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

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
/// The order has waited behind other orders for its whole timeout.
struct lose_patience {
  order_ptr what;
};

using instances_handle = caf::typed_actor<caf::reacts_to<begin_order>, caf::reacts_to<order_done>,
                                          caf::reacts_to<lose_patience>, caf::reacts_to<look_now>,
                                          caf::reacts_to<instances_arrived>>;

}  // namespace muster::instances

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::instances::begin_order)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::instances::order_done)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::instances::look_now)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::instances::lose_patience)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::instances::instances_arrived)
