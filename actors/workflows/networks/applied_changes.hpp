#pragma once
#include "actors/rpc/handlers.hpp"
#include "actors/workflows/context.hpp"

/// Checks whether a network change is in effect. Each member applies the changed records, and
/// raises a warning if it cannot; only warnings about the changed objects count. All functions
/// block the calling thread.
namespace muster::workflows {

/// Waits until all online members have applied this member's writes, and until network rules,
/// forwards and routes are in effect on all those members and on this member. Returns the names
/// of the online members that have not sent a confirmation.
[[nodiscard]] std::vector<std::string> wait_for_networks(const context& ctx,
                                                         const networks::reconcile_scope& scope);
/// Registers the handler for the calls that `wait_for_networks` sends to other members.
void add_network_handler(rpc::handlers& calls, const context& ctx);

/// Returns the online members that could not apply the change, by name, with their reasons.
/// @param about networks and their child objects, zones and their records
/// @param silent members that have not confirmed the change
/// @errors errc::refused if `silent` is not empty
result<string_map> members_that_failed(const context& ctx, const std::vector<row_key>& about,
                                       const std::vector<std::string>& silent);
/// Returns the names of the online members that could not apply the change.
result<std::vector<std::string>> names_that_failed(const context& ctx, const row_key& about,
                                                   const std::vector<std::string>& silent);
/// Checks that all online members have applied the change. Fails if a member has not confirmed the
/// change (`silent`), or has reported that it could not apply the change.
status check_applied(const context& ctx, const std::vector<row_key>& about,
                     const std::vector<std::string>& silent);
/// Waits until this member has reconciled its networks. Like `wait_for_networks`, returns
/// the names of the members that did not finish in time: either this member, or none.
std::vector<std::string> wait_for_local_networks(const context& ctx,
                                                 const networks::reconcile_scope& scope = {});
/// Makes the online members report their hosts' addresses, routes and ports, so that the state
/// machine checks the next change against current data. For a member that does not answer, its last
/// report is used.
void refresh_host_reports(const context& ctx);
/// Fails if this member could not load the rules of one of the instance's networks.
status check_local_rules(const state_view& s, member_id self, const instance& row);

}  // namespace muster::workflows
