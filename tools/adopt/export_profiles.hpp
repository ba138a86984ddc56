#pragma once
#include "tools/adopt/import_plan.hpp"

namespace muster::adopt {

/// Copies into the instance what it had from those profiles of its export that this cluster lacks,
/// and its root disk. Lists as left out what a profile of this cluster sets differently.
void inherit_from_profiles(const adopt_context& with, const std::vector<json_object>& exported,
                           import_plan& one);

}  // namespace muster::adopt
