#pragma once
#include "actors/state/transaction.hpp"

/// Numbers that must be unique on every member, allocated by apply. Pure.
namespace muster::state {

constexpr std::uint32_t uplink_count = 4096;
constexpr std::uint32_t inner_address_count = 8192;
constexpr std::uint64_t tunnel_id_count = 1 << 24;

/// The slot of an overlay network's uplink, below `uplink_count`.
std::uint32_t uplink_slot(const network& overlay);
/// The slot of a forward's or load balancer's inner address, below `inner_address_count`.
std::uint32_t inner_slot(const object& published);

/// Whether a new overlay network with this id would have the VXLAN identifier of another.
bool is_tunnel_id_taken(const state_view& s, object_id id);
/// Gives a new network, forward or load balancer its number, and a changed one the number that it
/// had. The row has its id. @errors errc::refused: all numbers are taken
status allocate_numbers(const state_view& s, const object* old, object& next);
/// Numbers the existing objects when the cluster begins to act at level 11. An object keeps the
/// number that it derived from its id, unless an older object has it.
void number_existing_objects(transaction& tx);

}  // namespace muster::state
