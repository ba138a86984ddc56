#pragma once
#include "actors/state/transaction.hpp"
#include "schemas/commands.hpp"

namespace muster::state {

/// Type of the warning that a member has not got a change yet.
constexpr const char* missing_change = "Cluster member misses a change";

/// Of an image.
constexpr const char* few_copies = "Too few copies of an image";
constexpr const char* member_offline = "Offline cluster member";
/// It shows clients the one before.
constexpr const char* certificate_missed = "Unable to update cluster certificate";
constexpr const char* clock_off = "Time skew detected between leader and local";
constexpr const char* voter_stalled = "Cluster member does not accept log entries";
constexpr const char* identity_duplicated = "Cluster member identity is duplicated";
constexpr const char* log_went_back = "Cluster member has an outdated disk";
constexpr const char* failover_drill_failed = "Failover drill failed";
constexpr const char* restore_drill_failed = "Restore drill failed";
constexpr const char* maintenance_failed = "Rolling maintenance failed";
constexpr const char* unused_join_values = "Member-specific values were not used";
constexpr const char* watchdog_unavailable = "Watchdog is unavailable";
/// It is resolved at once: for the history.
constexpr const char* instances_fenced = "Protected instances were stopped by the fence";

/// It is settled at once: for `muster status`, which tells of it for a while.
constexpr const char* mended_network = "Network was not as it should be";

/// One row a type, member and object: it is seen once more, and new again if it was settled.
void raise(transaction& tx, const raise_warning& what);
void settle(transaction& tx, std::string_view type, member_id location, const row_key& about);
/// Whether it has been raised, and nothing has settled it yet.
bool is_raised(const state_view& s, std::string_view type, member_id location,
               const row_key& about);
/// Those of this member on this object; none: of all members, on all objects.
void forget_warnings(transaction& tx, std::optional<member_id> location,
                     std::optional<row_key> about);

/// Removes the warnings about deleted objects that earlier releases left behind.
void forget_orphaned_warnings(transaction& tx);

/// Those that were settled long ago: nobody will look at them any more.
std::vector<row_key> outlived_warnings(const state_view& s, std::uint64_t now_ms);

}  // namespace muster::state
