#include "actors/rpc/transfers.hpp"

#include "actors/host/limits/rates.hpp"
#include "actors/rpc/forwarding.hpp"
#include "schemas/basic/limits.hpp"
#include "storage/threads/waits.hpp"

#include <array>
#include <atomic>
#include <ratio>

namespace muster::rpc {

namespace {

/// Reserves a time slot of length `duration` on the bandwidth that all transfers of this kind
/// share, and returns the start of the slot. Slots are assigned in the order of the calls.
clock::time_point reserve_bandwidth(transfer_kind kind, clock::duration duration) {
  // How far a slot may start in the past, to make up for a sender that slept too long.
  constexpr std::chrono::milliseconds catch_up_max{20};
  static std::array<std::atomic<clock::time_point>, 2> free_at_by_kind;
  auto& free_at = free_at_by_kind.at(static_cast<std::size_t>(kind));
  for (auto seen = free_at.load();;) {
    const auto begin = std::max(seen, clock::now() - catch_up_max);
    if (free_at.compare_exchange_weak(seen, begin + duration)) return begin;
  }
}

}  // namespace

result<std::shared_ptr<tls::stream>> dial_for_transfer(const node::node& server, const member& to) {
  const auto separate = value_in(to.own_config, "cluster.transfer_address");
  auto connection = server.dial_member(separate.empty() ? to.address : separate, to.fingerprint,
                                       clock::now() + limits::dial_deadline);
  if (connection) return connection;
  if (separate.empty()) return unreachable(to.name, connection.error());
  return fail(errc::unavailable, "Failed to connect to cluster member \"" + to.name + "\" at " +
                                     separate + ": " + connection.error().detail +
                                     ". Check that network, or unset its cluster.transfer_address");
}

std::uint64_t bandwidth_limit(const state_view& s, transfer_kind kind) {
  constexpr std::uint64_t byte_bits = 8;
  const auto config = s.only<server_config>().value_or(server_config{}).config;
  const auto* key =
      kind == transfer_kind::sync ? "cluster.sync_bandwidth" : "cluster.move_bandwidth";
  return instances::bit_rate(value_in(config, key)).value_or(0) / byte_bits;
}

void transfer_pace::wait_for(std::size_t bytes) {
  if (clock::now() >= read_limit_at_) {
    if (kind_now_) kind_ = kind_now_();
    limit_ = bandwidth_limit(*server_.local_view(), kind_);
    read_limit_at_ = clock::now() + std::chrono::seconds(1);
  }
  if (limit_ == 0) return;
  const auto due =
      reserve_bandwidth(kind_, std::chrono::nanoseconds(bytes * std::nano::den / limit_));
  storage::pause(due - clock::now(), "the bandwidth limit");
}

}  // namespace muster::rpc
