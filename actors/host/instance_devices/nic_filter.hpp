#pragma once
#include "schemas/net/address.hpp"
#include "schemas/net/names.hpp"

#include <optional>
#include <string>
#include <vector>

/// Generates the nftables rules that restrict a bridged NIC to its own addresses. Chains are named
/// as in Incus. Does no I/O.
namespace muster::instances {

struct nic_filter {
  net::mac_address hwaddr;
  /// The allowed IPv4 source prefixes; if unset, any source is allowed, and an empty list blocks
  /// all IPv4.
  std::optional<std::vector<net::prefix>> v4{};
  std::optional<std::vector<net::prefix>> v6{};
  bool is_in_vlan = false;
  /// Whether unicast packets for other addresses are dropped before they reach the NIC. ACLs that
  /// match by address depend on this.
  bool checks_destination = false;
  std::optional<net::address> broadcast{};  ///< the broadcast address of the bridge's subnet
};

/// Returns the filter's nft rules, with `%` as a placeholder for the interface's name.
std::string filter_rules(const nic_filter& filter);
/// Returns the suffix of the names of a NIC's filter chains, such as "c1.eth0". A suffix that
/// nftables would reject, or that two NICs could share, is replaced by a suffix made from `digest`.
/// @param project empty for the default project
std::string filter_label(const std::string& project, const std::string& instance,
                         const std::string& device, const std::string& digest);
bool is_filter_label(std::string_view label);
/// Returns the names of the chains that a filter can have in the table "bridge incus".
std::vector<std::string> filter_chains(const std::string& label);
/// Returns the commands that create or replace a filter for the interfaces.
std::string filter_commands(const std::string& label, const std::string& rules,
                            const std::vector<net::interface_name>& interfaces);
/// Returns the commands that delete a filter, whether or not it exists.
std::string filter_deletion(const std::string& label);

}  // namespace muster::instances
