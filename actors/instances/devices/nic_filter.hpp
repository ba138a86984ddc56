#pragma once
#include "schemas/net/address.hpp"
#include "schemas/net/names.hpp"

#include <optional>
#include <string>
#include <vector>

/// The nftables rules that hold a bridged NIC to its own addresses. Chains are named as in Incus.
/// Pure.
namespace muster::instances {

struct nic_filter {
  net::mac_address hwaddr;
  std::optional<std::vector<net::prefix>> v4{};  ///< none: any; empty: no IPv4 at all
  std::optional<std::vector<net::prefix>> v6{};
  bool is_in_vlan = false;
  /// Whether unicast packets for other addresses are kept from the NIC. ACLs that match by address
  /// depend on this.
  bool checks_destination = false;
  std::optional<net::address> broadcast{};  ///< of the bridge's subnet
};

/// Returns rules with `%` in place of the interface's name.
std::string filter_rules(const nic_filter& filter);
/// Returns the end of the chains' names, such as "c1.eth0". Names that nftables cannot take, or
/// that two NICs could share, are replaced by a digest. @param project empty for the default one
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
