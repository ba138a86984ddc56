#pragma once
#include "actors/state/transaction.hpp"
#include "schemas/commands.hpp"

namespace muster::state {

/// One row a type, member and object: it is seen once more, and new again if it was settled.
void raise(transaction& tx, const raise_warning& what);
void settle(transaction& tx, std::string_view type, member_id location, const row_key& about);
/// Whether it has been raised, and nothing has settled it yet.
bool is_raised(const state_view& s, std::string_view type, member_id location,
               const row_key& about);
/// Those of this member on this object; none: of all members, on all objects.
void forget_warnings(transaction& tx, std::optional<member_id> location,
                     std::optional<row_key> about);

/// Removes the warnings about deleted objects that earlier releases left behind.
void forget_orphaned_warnings(transaction& tx);

/// Those that were settled long ago: nobody will look at them any more.
std::vector<row_key> outlived_warnings(const state_view& s, std::uint64_t now_ms);

}  // namespace muster::state
