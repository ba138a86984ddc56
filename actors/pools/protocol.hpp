#pragma once
#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

/// The messages of the pools actor.
namespace muster::keeper {

struct keeper_state;

struct reconcile_pools {
  bool is_periodic = false;
};
/// A worker has finished its pass, and returns the state that the actor lent to it.
struct pass_done {
  std::shared_ptr<keeper_state> pools;
  bool was_periodic = false;
};

using pools_handle = caf::typed_actor<caf::reacts_to<reconcile_pools>, caf::reacts_to<pass_done>>;

}  // namespace muster::keeper

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::keeper::reconcile_pools)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::keeper::pass_done)
