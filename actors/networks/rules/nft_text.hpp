#pragma once
#include "schemas/net/address.hpp"
#include "schemas/net/ports.hpp"

/// Formats typed values as pieces of nftables syntax. Does no I/O.
namespace muster::networks::nft {

/// The kernel's log group for rules with the state "logged".
inline constexpr unsigned log_group = 28021;

/// Returns "ip" or "ip6".
std::string family_word(int family);
std::string quoted(const std::string& interface_name);
/// Returns a single item unchanged, and several items as an anonymous set in braces. A single item
/// gets no braces because each set takes time to load.
std::string one_or_set(const std::vector<std::string>& items);
/// Formats the address ranges of one IP family, merged, for an nftables match; empty if there are
/// none.
std::string addresses(const std::vector<net::range>& ranges, int family);
std::string ports(const std::vector<net::port_range>& ranges);
/// Returns the definition of a chain.
/// @param hook such as "filter hook input priority filter"; empty: other chains jump to it
std::string chain(const std::string& name, const std::string& hook, const std::string& rules);
/// Returns the definition of a named set with the ranges of one family.
std::string address_set(const std::string& name, const std::vector<net::range>& ranges, int family);
/// Returns the definition of a table; empty if `objects` is empty.
/// @param name the table's family and name
std::string table(const std::string& name, const std::string& objects);

}  // namespace muster::networks::nft
