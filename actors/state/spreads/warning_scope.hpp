#pragma once
#include "schemas/state_view.hpp"

namespace muster::state {

/// Returns the name of the project that the object of a warning belongs to; empty for the server's
/// own objects. The state machine uses this function for the warning's events.
std::string project_of_subject(const state_view& s, row_key about);
inline std::string project_of_warning(const state_view& s, const warning& w) {
  return project_of_subject(s, w.about);
}

}  // namespace muster::state
