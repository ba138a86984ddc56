#pragma once
#include "actors/state/transaction.hpp"
#include "schemas/commands.hpp"

namespace muster::state {

/// Moves the records of an instance's custom volumes to the member that received the instance's
/// files. Changes nothing on failure. Call it before the instance's owner changes.
/// @param directories maps the uuid of each volume and volume snapshot to the name of its directory
/// on the target
/// @param must_go if false, the instance may use the target's volumes of the same names instead
/// @errors errc::changed, errc::conflict
status move_volumes_with_instance(transaction& tx, const requestor& who, const instance& i,
                                  member_id to, const string_map& directories, bool must_go);

}  // namespace muster::state
