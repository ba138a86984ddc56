#pragma once
#include "actors/instances/snapshots/keeping.hpp"

namespace muster::instances {

/// An instance that is stopped becomes another one under its id: its files are prepared, one entry
/// of the log says what it is from then on, and the old ones go.
/// @errors errc::bad_request: it runs; errc::changed: others have changed it; errc::busy
status remake(const subject& of, const remake_request& wish);

}  // namespace muster::instances
