#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/net/address.hpp"
#include "schemas/net/zone_name.hpp"
#include "schemas/records.hpp"

/// A zone's configuration and records as typed values. The state machine validates zones with these
/// functions, and the DNS server's files are written from their results. Does no I/O.
namespace muster::state {

/// A DNS server that may query and transfer a zone: `peers.NAME.address` and `peers.NAME.key`.
struct zone_peer {
  std::optional<net::address> address{};  ///< the peer's address; unset allows any address
  /// Name of the TSIG key, "<zone>_<peer>"; unset if TSIG is not required.
  std::optional<net::zone_name> key_name{};
  std::string secret{};  ///< the TSIG secret for HMAC-SHA256, in canonical Base64
};

struct zone_settings {
  net::zone_name origin;
  std::vector<net::zone_name> name_servers;  ///< never empty
  net::zone_name contact;
  std::vector<zone_peer> peers;
};

/// Parses the configuration of a zone.
/// @errors errc::bad_request, with a message that names the key whose value, or the name generated
/// from it, is invalid
result<zone_settings> parse_zone(const network_zone& zone);

/// Returns the names of the zone's TSIG keys in lower case. All zones share one key namespace.
std::vector<std::string> key_names_of(const zone_settings& zone);

/// Returns the full name of a record. @errors errc::bad_request
result<net::zone_name> record_name_in(const net::zone_name& origin, const zone_record& record);

/// RFC 2181 limits a TTL to 31 bits.
inline constexpr std::uint64_t zone_ttl_max = 0x7fff'ffff;

}  // namespace muster::state
