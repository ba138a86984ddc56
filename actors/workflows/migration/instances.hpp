#pragma once
#include "actors/workflows/migration/negotiation.hpp"

/// Migrates instances from and to other servers.
namespace muster::workflows {

/// Creates an instance on this member from the files that another server sends.
result<node::operation> receive_instance(const context& ctx, const caller& by, const instance& i,
                                         node::operation o,
                                         const std::optional<remote_operation>& from,
                                         wanted_snapshots wanted);
/// Replaces an existing instance's files with those that another server sends. The instance keeps
/// its own files until the transfer is complete.
result<node::operation> receive_instance_refresh(const context& ctx, const caller& by,
                                                 const instance& i, node::operation o,
                                                 const std::optional<remote_operation>& from,
                                                 wanted_snapshots wanted);
/// Sends the files of an instance, or of one of its snapshots, to another server.
/// @param with_memory stops a running VM with its memory, from which the other server resumes it
result<node::operation> send_instance(const context& ctx, const caller& by, const state_view& s,
                                      const instance& i, const std::optional<instance_snapshot>& at,
                                      const std::optional<remote_operation>& to,
                                      bool with_snapshots, bool with_memory);

}  // namespace muster::workflows
