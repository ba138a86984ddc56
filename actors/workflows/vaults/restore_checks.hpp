#pragma once
#include "actors/workflows/context.hpp"
#include "actors/workflows/vaults/saved_record.hpp"

/// The preconditions of a restore on this member, and its side effects.
namespace muster::workflows {

/// Waits up to two minutes until this member has set up a pool. @errors why it cannot be used
status wait_for_pool(const context& ctx, const std::string& pool);
/// Refuses if files of the instance or of its volumes are in a pool without a record. They have
/// outlived their server, and are at least as new as the backup.
status check_no_surviving_files(const context& ctx, const state_view& s, const vault& from,
                                const saved_record& saved, bool ignores_volumes);
/// Refuses if a profile, network or pool of the instance is missing.
status check_references(const state_view& s, const project& in, const instance& i);
/// Compares the bytes that each pool needs with its free space, and describes both in `lines`.
/// @param is_advisory the sizes may be too high, so a lack of space is no error
status plan_space(const context& ctx, const std::map<std::string, std::uint64_t>& needed,
                  bool is_advisory, std::vector<std::string>& lines);
/// Describes what the restored configuration will cause by itself.
void add_side_effects(const state_view& s, const instance& i, std::vector<std::string>& lines);

}  // namespace muster::workflows
