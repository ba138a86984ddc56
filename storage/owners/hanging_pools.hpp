#pragma once
#include <set>
#include <string>

namespace muster::storage {

/// Returns the names of the pools whose directories do not answer within 5 s. Work that goes
/// through all pools skips these pools, so that it reaches the others. Later calls do not wait for
/// such a pool until it has answered. Thread-safe.
std::set<std::string> hanging_pools(const std::string& data_dir);

}  // namespace muster::storage
