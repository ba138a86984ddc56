#pragma once
#include "actors/instances/box/process.hpp"
#include "actors/workflows/context.hpp"
#include "actors/workflows/migration/lines.hpp"
#include "actors/workflows/migration/wire.hpp"

/// The messages that two servers exchange before and after the file transfer.
namespace muster::workflows {

/// The negotiated file transfer: the helper's options, and the connection to the remote rsync.
struct file_way {
  string_map options;
  instances::talker talk;
};
using file_taker = std::function<status(const wire::offer&, const file_way&)>;
using file_giver = std::function<status(const file_way&)>;

/// Starts an operation that receives from another server. `take` creates what was offered, and the
/// other server is told the result.
/// @param to where this server connects to; none: the other server, or a relaying client, connects
/// with the operation's secrets
result<node::operation> begin_taking(const context& ctx, node::operation o,
                                     const std::optional<other_end>& to, bool with_snapshots,
                                     const file_taker& take);
/// Starts an operation that sends to another server. See `begin_taking` for `to`.
result<node::operation> begin_giving(const context& ctx, node::operation o,
                                     const std::optional<other_end>& to, const wire::offer& what,
                                     const file_giver& give);

}  // namespace muster::workflows
