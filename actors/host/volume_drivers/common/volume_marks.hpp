#pragma once
#include "storage/driver_pools/volume_driver.hpp"

#include <functional>

/// Durable lists of the volumes that await a cleanup, which is possible only after their last user
/// has closed them.
namespace muster::host {

inline constexpr const char* released_mark = "released";
/// This mark cancels `released_mark`.
inline constexpr const char* disowned_mark = "disowned";

/// @param kind the name of the list
status mark_volume(const storage::volume_pool& pool, const std::string& kind,
                   const storage::volume_id& id);
/// Calls `clean` for each marked volume that has no anchor, and removes the mark if that succeeds.
/// Returns the last error.
/// @param family empty for all families
status clean_marked_volumes(const storage::volume_pool& pool, const std::string& kind,
                            const std::string& family,
                            const std::function<status(const storage::volume_id&)>& clean);

}  // namespace muster::host
