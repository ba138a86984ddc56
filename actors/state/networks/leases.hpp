#pragma once
#include "actors/state/transaction.hpp"

/// Addresses of networks that are the same on all members: given by the log, so that nobody has
/// another one's, and kept for as long as the interface is there. Pure.
namespace muster::state {

/// Note of an instance: addresses that the DHCP server of a bridge had lent to others where it was
/// started. The log knows nothing of those leases.
inline constexpr const char* lent_key = "volatile.ipv4.lent";
/// Note of an instance: addresses that the DHCP server of a bridge had given to it when one of its
/// NICs began to need a lease from the log. The lease is one of these if it is free.
inline constexpr const char* held_key = "volatile.ipv4.held";

/// Whether each interface of the instance has the lease that its configuration asks for.
bool has_leases(const state_view& s, const instance& of);
/// Erases the leases of NICs that the instance no longer has, or that now ask for another address.
void release_unused_leases(transaction& tx, const instance& of);
/// What interfaces have, by their device.
string_map leases_of(const state_view& s, const instance& of);
/// What DNS calls the instance on the network: where projects share one, theirs comes behind.
std::string name_on(const state_view& s, const network& n, const instance& of);

}  // namespace muster::state
