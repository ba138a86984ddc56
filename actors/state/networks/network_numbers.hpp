#pragma once
#include "actors/state/transaction.hpp"

/// Allocates a number to each overlay network, forward and load balancer. Members derive interface
/// names and internal addresses from these numbers, so they must be unique. Runs in the state
/// machine, and does no I/O.
namespace muster::state {

constexpr std::uint32_t uplink_count = 4096;
constexpr std::uint32_t inner_address_count = 8192;
constexpr std::uint64_t tunnel_id_count = 1 << 24;

/// Returns the index that selects the name and addresses of the veth pair between the host and an
/// overlay network's router. The index is less than `uplink_count`.
std::uint32_t uplink_slot(const network& overlay);
/// Returns the index that selects the internal address of a forward or load balancer. The index is
/// less than `inner_address_count`.
std::uint32_t inner_slot(const object& published);

/// Returns whether a new overlay network with this id would have the VXLAN identifier of another
/// network.
bool is_tunnel_id_taken(const state_view& s, object_id id);
/// Allocates the number of a new network, forward or load balancer; a changed record keeps its
/// number. `next` must already have its id.
/// @errors errc::refused: all numbers are taken
status allocate_numbers(const state_view& s, const object* old, object& next);
/// Allocates numbers to the existing networks, forwards and load balancers when the cluster reaches
/// format level 11. An object keeps the number that was derived from its id, unless an older object
/// has that number.
void number_existing_objects(transaction& tx);

}  // namespace muster::state
