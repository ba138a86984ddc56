#pragma once
#include "schemas/basic/result.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace muster::instances {

/// A name for a snapshot by `snapshots.pattern`: "%d" is the next number, `{{ creation_date }}` the
/// time in UTC, `{{ creation_date|date:'2006-01-02' }}` the same in the layout of that example.
/// @param pattern empty: snap%d. @param taken names that are there. @errors errc::bad_request
result<std::string> next_snapshot_name(const std::string& pattern,
                                       const std::vector<std::string>& taken, std::uint64_t now_ms);

}  // namespace muster::instances
