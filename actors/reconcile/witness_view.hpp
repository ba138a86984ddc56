#pragma once
#include "schemas/acting_member.hpp"

#include <optional>

namespace muster::reconcile {

/// If the member is a witness, hides all pools and networks in its view, so that the actors for
/// these objects set up nothing.
std::optional<acting_member> with_hosted_objects(std::optional<acting_member> me);

}  // namespace muster::reconcile
