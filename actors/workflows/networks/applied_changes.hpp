#pragma once
#include "actors/workflows/context.hpp"

/// Checks whether a network change is in effect. Members apply the records, and raise a warning for
/// what they cannot apply; only warnings about the changed objects count. All functions block.
namespace muster::workflows {

/// Returns the online members that could not apply the change, by name, with their reasons.
/// @param about networks and their child objects, zones and their records
/// @param silent members that have not confirmed the change
/// @errors errc::refused if `silent` is not empty
result<string_map> members_that_failed(const context& ctx, const std::vector<row_key>& about,
                                       const std::vector<std::string>& silent);
/// Like `members_that_failed`, but a member that could not apply the change is an error, too.
status check_applied(const context& ctx, const std::vector<row_key>& about,
                     const std::vector<std::string>& silent);
/// Like `context::wait_for_networks`, for this member only.
std::vector<std::string> wait_for_local_networks(const context& ctx,
                                                 const networks::reconcile_scope& scope = {});
/// Has the online members report their hosts' addresses, routes and ports, which apply is about to
/// check a change against. A member that does not answer is judged by its last report.
void refresh_host_reports(const context& ctx);
/// Fails if this member could not load the rules of one of the instance's networks.
status check_local_rules(const state_view& s, member_id self, const instance& row);

}  // namespace muster::workflows
