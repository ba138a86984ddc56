#pragma once
#include "schemas/records.hpp"

namespace muster {

/// Returns the scope of the records that belong to an instance or a volume, such as snapshots. The
/// parent's id takes the place of a project id.
inline project_id within(const instance& i) { return {i.head.id.value}; }
inline project_id within(const volume& v) { return {v.head.id.value}; }

}  // namespace muster
