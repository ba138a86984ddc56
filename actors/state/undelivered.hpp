#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/move_state.hpp"
#include "schemas/records.hpp"

namespace muster::state {

/// Fails while the files of a new instance have not reached the member that it was placed on.
inline status check_delivered(const instance& i) {
  const auto to = move_state_of(i).destination;
  if (!to) return ok();
  return fail(errc::busy, "The instance \"" + i.name + "\" has not reached its member \"" + *to +
                              "\" yet: wait for the copy or the import to finish");
}

}  // namespace muster::state
