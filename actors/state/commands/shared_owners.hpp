#pragma once
#include "actors/state/transaction.hpp"

namespace muster::state {

/// Gives the instances and volumes that a removed or replaced member had in shared pools to another
/// member. The instances are stopped, because nothing says that the old server is.
/// @param successor the member that replaces `gone`, if there is one
void reassign_shared_objects(transaction& tx, member_id gone, member_id successor = {});

}  // namespace muster::state
