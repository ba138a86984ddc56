#pragma once
#include "actors/workflows/placement/placement.hpp"
#include "http/routing/api.hpp"

/// What requests say of the place of an instance.
namespace muster::http {

/// `?target=`, and what members add that have chosen already.
workflows::place_wish place_asked(const api& a, const request& r);
/// Has the chosen member know why; `r` is what it is sent.
void pass_choice_on(request& r, const instance& what, const member& to);
/// None: this member leads, knows nobody who does, or was asked by another one.
std::optional<response> passed_to_leader(api& a, const request& r);

}  // namespace muster::http
