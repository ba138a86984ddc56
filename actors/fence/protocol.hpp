#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/records.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

/// The messages of the healer.
namespace muster::fence {

/// Timer message: check for lost members.
struct check_lost_members {};
/// The result of a lost member's failover.
struct healed {
  member_id lost;
  status how;
};

using healer_handle = caf::typed_actor<caf::reacts_to<check_lost_members>, caf::reacts_to<healed>>;

}  // namespace muster::fence

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::fence::check_lost_members)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::fence::healed)
