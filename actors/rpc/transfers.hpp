#pragma once
#include "actors/link/tls/tls_stream.hpp"
#include "actors/node/node.hpp"
#include "actors/rpc/client.hpp"

/// Chooses the network address for bulk transfers between members, and limits their bandwidth.
namespace muster::rpc {

/// Connects to the member's `cluster.transfer_address`, or to its cluster address if it has none.
/// @errors errc::unavailable
result<std::shared_ptr<tls::stream>> dial_for_transfer(const node::node& server, const member& to);

/// Returns the bandwidth limit for transfers of this kind in bytes per second, or 0 if there is no
/// limit.
std::uint64_t bandwidth_limit(const state_view& s, transfer_kind kind);

/// Throttles one transfer to the bandwidth limit, which it shares with this member's other
/// transfers of the same kind.
class transfer_pace {
public:
  transfer_pace(const node::node& server, transfer_kind_now kind)
      : server_(server), kind_now_(std::move(kind)) {}
  /// Blocks until `bytes` more may be sent. A changed limit applies within a second.
  void wait_for(std::size_t bytes);

private:
  const node::node& server_;
  const transfer_kind_now kind_now_;
  transfer_kind kind_ = transfer_kind::move;
  std::uint64_t limit_ = 0;
  clock::time_point read_limit_at_{};
};

}  // namespace muster::rpc
