#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/net/address.hpp"
#include "schemas/net/names.hpp"
#include "schemas/tables.hpp"

/// The BGP peers of a network as typed values. Does no I/O.
namespace muster::net {

constexpr std::size_t bgp_peers_max = 32;  ///< of one network
constexpr unsigned bgp_port = 179;

struct bgp_peer {
  std::string name;
  std::optional<address> remote;
  std::optional<std::uint32_t> asn;
  std::string password;  ///< contains neither quotes nor backslashes
  unsigned hold_time_s = 180;
  /// Set for an unnumbered session, whose `remote` is unset until the member has discovered it.
  std::optional<interface_name> interface{};

  /// Clients set the keys one by one, so a stored peer may lack some of them.
  [[nodiscard]] bool is_complete() const { return (remote || interface) && asn; }
  /// Returns the interface or the address, which identifies the session of a complete peer.
  [[nodiscard]] std::string endpoint() const {
    return interface ? interface->text() : remote->text();
  }
};

std::optional<std::uint32_t> parse_asn(std::string_view text);
std::optional<unsigned> parse_hold_time(std::string_view text);
bool is_bgp_password(std::string_view text);

/// Parses the keys `bgp.peers.NAME.*`.
/// @errors errc::bad_request
result<std::vector<bgp_peer>> parse_bgp_peers(const string_map& config);

}  // namespace muster::net
