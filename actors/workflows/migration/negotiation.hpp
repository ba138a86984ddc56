#pragma once
#include "actors/host/process/process.hpp"
#include "actors/workflows/context.hpp"
#include "actors/workflows/migration/connections.hpp"
#include "actors/workflows/migration/protocol.hpp"

/// The negotiation of a migration: the messages that two servers exchange before and after the file
/// transfer.
namespace muster::workflows {

/// The negotiated file transfer: the options for the helper process that runs rsync, and the
/// connection to the remote rsync.
struct transfer_channel {
  box::rsync_options options;
  talker talk;
  std::function<void()> abort;  ///< makes `talk` fail
};
using file_receiver = std::function<status(const wire::offer&, const transfer_channel&)>;
using file_sender = std::function<status(const transfer_channel&)>;

/// Returns the pool's setting `rsync.compression`. A transfer is compressed if both pools allow it.
bool allows_compression(const state_view& s, const std::string& pool);

/// Starts an operation that receives an instance or volume from another server. `take` creates what
/// was offered, and the result is reported to the other server.
/// @param to the operation to connect to; if absent, the other server or a relaying client connects
/// to this server with the new operation's secrets
result<node::operation> begin_receiving(const context& ctx, node::operation o,
                                        const std::optional<remote_operation>& to,
                                        bool with_snapshots, bool may_compress,
                                        const file_receiver& take);
/// Starts an operation that sends an instance or volume to another server.
/// @param to the operation to connect to; if absent, the other side connects to this server
/// @param pool the source pool, whose `rsync.bwlimit` applies
/// @param roll_back called if the migration has certainly failed
result<node::operation> begin_sending(const context& ctx, node::operation o,
                                      const std::optional<remote_operation>& to,
                                      const std::string& pool, const wire::offer& what,
                                      const file_sender& give,
                                      const std::function<status()>& roll_back = {});

}  // namespace muster::workflows
