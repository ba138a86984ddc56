#pragma once
#include "actors/workflows/migration/negotiation.hpp"

/// Migrates custom volumes from and to other servers.
namespace muster::workflows {

/// Creates a volume on this member from the files that another server sends.
/// @param is_good checks whether a snapshot's configuration is allowed here
result<node::operation> receive_volume(const context& ctx, const caller& by, const state_view& s,
                                       const volume& v, const std::optional<remote_operation>& from,
                                       wanted_snapshots wanted,
                                       const std::function<status(const string_map&)>& is_good);
/// Sends the files of a volume, or of one of its snapshots, to another server.
result<node::operation> send_volume(const context& ctx, const caller& by, const state_view& s,
                                    const volume& v, const std::optional<volume_snapshot>& at,
                                    const std::optional<remote_operation>& to, bool with_snapshots);

}  // namespace muster::workflows
