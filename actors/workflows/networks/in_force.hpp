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
std::vector<std::string> networks_follow_here(const context& ctx,
                                              const networks::follow_scope& scope = {});
/// Has the online members report their hosts' addresses, routes and ports, which apply is about to
/// check a change against. A member that does not answer is judged by its last report.
void refresh_host_reports(const context& ctx);
/// Fails if this member could not load the rules of one of the instance's networks.
status check_rules_here(const state_view& s, member_id self, const instance& row);

}  // namespace muster::workflows
