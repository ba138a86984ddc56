#pragma once
#include "actors/vaults/saved_record.hpp"
#include "actors/workflows/context.hpp"

/// Checks the preconditions of a restore on this member, and describes its side effects.
namespace muster::workflows {

/// Waits up to two minutes until this member has set up a pool.
/// @errors the reason why the pool cannot be used
status wait_for_pool(const context& ctx, const std::string& pool);
/// Fails if files of the saved instance or of its volumes are in a pool without a record. Such
/// files have survived the loss of their server, and are at least as new as the backup.
status check_no_surviving_files(const context& ctx, const state_view& s, const vault& from,
                                const saved_record& saved, bool ignores_volumes);
/// Fails if a profile, network or pool of the instance is missing.
status check_references(const state_view& s, const project& in, const instance& i);
/// Checks that each pool has the free space that the restore needs, and appends both amounts to
/// `lines`.
/// @param is_advisory if true, a lack of space is no error, because the sizes may be too high
status plan_space(const context& ctx, const std::map<std::string, std::uint64_t>& needed,
                  bool is_advisory, std::vector<std::string>& lines);
/// Appends to `lines` what the restored instance's configuration will cause by itself, such as
/// autostart, replicas and listening proxy devices.
void add_side_effects(const state_view& s, const instance& i, std::vector<std::string>& lines);

}  // namespace muster::workflows
