#pragma once
#include "actors/workflows/context.hpp"

#include <set>

/// Warns about what an import or a copy from another server could not keep.
namespace muster::workflows {

/// Raises a warning about the object that names the entries, unless there are none.
status warn_of_left_out(const context& ctx, const char* type, const row_key& about,
                        const std::set<std::string>& entries);
/// Raises a warning that names the entries that a copy to another server lacks, unless there are
/// none. The warning belongs to the project, because a move deletes its source afterwards. It keeps
/// the messages of earlier copies as far as they fit; the log has all of them.
/// @param source the copied object, such as `instance "web"`
status warn_of_unsent(const context& ctx, project_id project, const std::string& source,
                      const std::set<std::string>& entries);
/// Raises a warning about the files that muster-box has left out of an instance on this member.
status warn_of_left_out_files(const context& ctx, const instance& i);

}  // namespace muster::workflows
