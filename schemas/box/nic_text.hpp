#pragma once
#include "schemas/box/nic.hpp"

#include <array>

/// Converts the values of a NIC to and from text. Device records and VM hardware files store these
/// forms and outlive an upgrade, so the forms must not change. An empty text is an unset value.
namespace muster::instances::nic_text {

std::string format(nic_type type);  ///< for veth, macvlan, ipvlan and physical: liblxc's name
std::string format(nic_mode mode);
std::string format(const std::optional<unsigned>& number);
std::string format(const std::optional<net::address>& address);
std::string format(const std::optional<net::prefix>& address);
std::string format(const std::vector<net::address>& addresses);
/// Formats a value of a `nic_rate`.
std::string format_bits(std::uint64_t bits);

// Each `parse` replaces `to`. It leaves out the items that are invalid, and returns one of them, or
// an empty string if all are valid. A single IPv4 address may have leading zeros, which earlier
// releases accepted in the configuration of networks.
std::string parse(std::string_view text, nic_mode& to);
std::string parse(std::string_view text, std::optional<unsigned>& to);
std::string parse(std::string_view text, std::optional<net::address>& to);
std::string parse(std::string_view text, std::optional<net::prefix>& to);
std::string parse(std::string_view text, std::optional<net::mac_address>& to);
std::string parse(std::string_view text, std::vector<net::address>& to);
std::string parse(std::string_view text, std::vector<net::prefix>& to);
std::string parse(std::string_view text, host_tables& to);

/// Parses a configured value into a field of `n`, and notes an invalid one in `n.invalid_value`.
template <class Value>
void assign(nic& n, Value& field, std::string_view text) {
  auto invalid = parse(text, field);
  if (!invalid.empty() && (n.type == nic_type::routed || n.type == nic_type::overlay))
    n.invalid_value = std::move(invalid);
}

/// The texts of a NIC in a device record, in their stored order. The flags are stored separately.
using record = std::array<std::string, 37>;
record to_record(const nic& n);
nic from_record(const record& texts);

/// Returns the attribute "way" of a VM's NIC, which describes how its tap is connected.
std::string to_connection(const nic& n);
/// Returns a NIC that has only the fields that `to_connection` writes. Also reads the attribute of
/// earlier releases, which has addresses and lists as the user spelled them.
nic from_connection(std::string_view text);

}  // namespace muster::instances::nic_text
