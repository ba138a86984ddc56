#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/records.hpp"

namespace muster::state {

/// The instance key with the name of the member that a new instance was placed on, while its files
/// are still on the member that has created them. The instance cannot start until its owner
/// changes, which removes the key. Set from format level 12.
constexpr const char* destination_key = "volatile.move.destination";

inline status check_delivered(const instance& i) {
  const auto to = i.config.find(destination_key);
  if (to == i.config.end()) return ok();
  return fail(errc::busy, "The instance \"" + i.name + "\" has not reached its member \"" +
                              to->second + "\" yet: wait for the copy or the import to finish");
}

}  // namespace muster::state
