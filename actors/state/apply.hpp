#pragma once
#include "actors/state/transaction.hpp"
#include "schemas/commands.hpp"

namespace muster::state {

/// Applies one command to `tx`, which stands at its entry. The same input gives the same rows,
/// events and outcome on every member: no clock, chance, file, float or locale is used. A refusal
/// changes nothing but the window of request ids. A repeated request id gives the outcome of the
/// first time.
outcome apply(transaction& tx, const command& c);

/// Returns whether the state has applied this request, or a later one of the same run of its
/// member.
bool has_reached_request(const state_view& state, const request_id& id);

}  // namespace muster::state
