#pragma once
#include "actors/link/tls/tls_stream.hpp"
#include "actors/workflows/context.hpp"

/// The address and the bandwidth of bulk transfers between members.
namespace muster::workflows {

/// Each kind has its own bandwidth limit, so that neither waits for the other.
enum class transfer_kind : unsigned char { move, sync };
/// Returns the kind that a running transfer counts as now. If it is empty, the transfer is a move.
using transfer_kind_now = std::function<transfer_kind()>;

/// Connects to the member's `cluster.transfer_address`, or to its cluster address if it has none.
/// @errors errc::unavailable
result<std::shared_ptr<tls::stream>> dial_for_transfer(const context& ctx, const member& to);

/// Returns the configured limit in bytes per second, or 0 if there is none.
std::uint64_t bandwidth_limit(const state_view& s, transfer_kind kind);

/// Holds one transfer to the limit that it shares with this member's other transfers of its kind.
class transfer_pace {
public:
  transfer_pace(const context& ctx, transfer_kind_now kind)
      : ctx_(ctx), kind_now_(std::move(kind)) {}
  /// Blocks until `bytes` more may be sent. A changed limit applies within a second.
  void wait_for(std::size_t bytes);

private:
  const context& ctx_;
  const transfer_kind_now kind_now_;
  transfer_kind kind_ = transfer_kind::move;
  std::uint64_t limit_ = 0;
  clock::time_point read_limit_at_{};
};

}  // namespace muster::workflows
