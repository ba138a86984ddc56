#pragma once
#include "schemas/records.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

/// The messages of the replicas actor.
namespace muster::replicas {

struct check_replicas {};
struct sync_ended {
  object_id of;
  member_id to;
};

struct idle_check_ended {
  member_id to;
  std::string pool;
};

struct maintenance_ended {};
using replicas_handle =
    caf::typed_actor<caf::reacts_to<check_replicas>, caf::reacts_to<sync_ended>,
                     caf::reacts_to<idle_check_ended>, caf::reacts_to<maintenance_ended>>;

}  // namespace muster::replicas

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::replicas::check_replicas)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::replicas::sync_ended)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::replicas::maintenance_ended)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::replicas::idle_check_ended)
