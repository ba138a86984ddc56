#pragma once
#include "schemas/net/address.hpp"
#include "schemas/net/ports.hpp"

/// Pieces of nftables syntax, written from typed values. Pure.
namespace muster::networks::nft {

/// The kernel's log group for rules with the state "logged".
inline constexpr unsigned log_group = 28021;

/// "ip" or "ip6".
std::string family_word(int family);
std::string quoted(const std::string& interface_name);
/// One item as it is, several in braces. An anonymous set takes time to load.
std::string one_or_set(const std::vector<std::string>& items);
/// The ranges of one family, merged; empty if there are none.
std::string addresses(const std::vector<net::range>& ranges, int family);
std::string ports(const std::vector<net::port_range>& ranges);
/// A chain. @param hook "filter hook input priority filter"; empty: other chains jump to it
std::string chain(const std::string& name, const std::string& hook, const std::string& rules);
/// A named set with the ranges of one family.
std::string address_set(const std::string& name, const std::vector<net::range>& ranges, int family);
/// Empty if `objects` is. @param name with its family
std::string table(const std::string& name, const std::string& objects);

}  // namespace muster::networks::nft
