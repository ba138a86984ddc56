#pragma once
#include "actors/workflows/context.hpp"

/// Whether a change to networks is in force. Members follow the records, and have a warning for
/// what they cannot do; only those about what was changed count. All block.
namespace muster::workflows {

/// Members that are online and could not do it, by name, with their reasons.
/// @param about networks, what belongs to them, zones, their records
/// @param silent members that have not said that they have followed
/// @errors errc::refused if there are any such
result<string_map> failed_on(const context& ctx, const std::vector<row_key>& about,
                             const std::vector<std::string>& silent);
/// The same, and who could not is an error, too.
status check_in_force(const context& ctx, const std::vector<row_key>& about,
                      const std::vector<std::string>& silent);
/// As `context::networks_follow`, of this member alone.
std::vector<std::string> networks_follow_here(const context& ctx);

}  // namespace muster::workflows
