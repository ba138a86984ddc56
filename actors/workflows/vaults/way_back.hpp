#pragma once
#include "actors/workflows/vaults/vault_runs.hpp"

/// Which backups of a vault come back, and where. All of it blocks.
namespace muster::workflows {

struct way_back {
  std::string project;
  std::string name{};                ///< INSTANCE, or POOL/VOLUME; empty: all of the project
  std::uint64_t at_ms = UINT64_MAX;  ///< the newest backup that is no later
  std::string as{};
  std::string target{};  ///< a member; empty: where it was, if that can be
};

/// @errors errc::not_found says what there is
result<saved_backup> find_backup(const context& ctx, const vault& v, const way_back& wish);
/// It comes back stopped. Of a project, what is there stays, and so does what had been deleted
/// before its last backups were made.
status restore_from(const context& ctx, const caller& by, const vault& v, const way_back& wish,
                    const vault_teller& tell);

/// This empty server takes the place of a member of the cluster whose records lie there.
/// @param v has no record here. @param of_cluster its uuid; empty: there is only one
status restore_records(const context& ctx, const caller& by, const vault& v,
                       const std::string& member_name, const std::string& of_cluster,
                       std::uint64_t at_ms, const vault_teller& tell);
/// What this member had and has lost comes back, and runs if it ran. Once all members have theirs,
/// the vault rests no more.
status restore_member(const context& ctx, const caller& by, const vault& v, std::uint64_t at_ms,
                      const vault_teller& tell);

}  // namespace muster::workflows
