#pragma once
#include "actors/state/transaction.hpp"

/// Address leases of cluster-wide networks. They are allocated through the Raft log, so that they
/// are unique, and last as long as the NIC exists. Does no I/O.
namespace muster::state {

/// Volatile key of an instance: the addresses that a bridge's DHCP server had leased to other
/// clients on the member where the instance was started. The key is needed because DHCP leases are
/// not in the cluster state.
inline constexpr const char* lent_key = "volatile.ipv4.lent";
/// Volatile key of an instance: the addresses that the instance had from a bridge's DHCP server
/// when one of its NICs began to need a lease in the cluster state. The new lease reuses such an
/// address if it is free.
inline constexpr const char* held_key = "volatile.ipv4.held";

/// Returns whether each NIC of the instance has the lease that its configuration asks for.
bool has_leases(const state_view& s, const instance& of);
/// Erases the leases of NICs that the instance no longer has, or that now ask for another address.
void release_unused_leases(transaction& tx, const instance& of);
/// Returns the instance's leased addresses by device name.
string_map leases_of(const state_view& s, const instance& of);
/// Returns the instance's DNS name on the network. If projects share the network, the project's
/// name is appended.
std::string dns_name_on(const state_view& s, const network& n, const instance& of);

/// Returns whether a proxy device with `nat` connects to this host, such as "0.0.0.0" or "[::]".
bool has_nat_proxy_to(const device_map& devices, const std::string& host);

}  // namespace muster::state
