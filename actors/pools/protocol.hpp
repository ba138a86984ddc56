#pragma once
#include "schemas/records.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

/// The messages of the pools actor.
namespace muster::keeper {

struct keeper_state;

struct reconcile_pools {
  bool is_periodic = false;
};
/// A worker has listed the pools that the records name.
struct pools_listed {
  std::string identity;  ///< see `identity_of`; empty if the records could not be confirmed
  /// The key of each pool, by name. The key is absent for a deleted pool that is still to be
  /// removed.
  std::map<std::string, std::optional<row_key>> pools{};
  bool was_periodic = false;
};
/// A worker has finished the pass over one pool, and returns the state that the actor lent to it.
struct pass_done {
  std::shared_ptr<keeper_state> pool;
};
/// The first passes after a start have had their time.
struct first_passes_overdue {};

using pools_handle =
    caf::typed_actor<caf::reacts_to<reconcile_pools>, caf::reacts_to<pools_listed>,
                     caf::reacts_to<pass_done>, caf::reacts_to<first_passes_overdue>>;

}  // namespace muster::keeper

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::keeper::reconcile_pools)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::keeper::pools_listed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::keeper::pass_done)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::keeper::first_passes_overdue)
