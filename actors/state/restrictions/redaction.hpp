#pragma once
#include "schemas/state_view.hpp"

namespace muster::state {

/// Returns the error `refused` in a form that the requestor may see: a restricted client learns no
/// names or limits of projects that it cannot access.
/// @param of the project that causes the refusal
status redacted_for(const state_view& s, const requestor& who, project_id of, status refused);

}  // namespace muster::state
