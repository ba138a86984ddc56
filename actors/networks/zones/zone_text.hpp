#pragma once
#include "actors/state/networks/zone_settings.hpp"
#include "schemas/records.hpp"

/// Writes zone files and nsd's configuration from typed values. Does no I/O.
namespace muster::networks {

/// An address of an instance or a gateway on a network.
struct zone_host {
  std::string name;  ///< name within the zone: "web", or "lan.gw" for the gateway of a network
  net::address address;
  std::string domain;  ///< the network's forward zone, which PTR records point into
  auto operator<=>(const zone_host&) const = default;
};

/// Returns whether the zone maps addresses to names.
bool is_reverse(const network_zone& z);

struct zone_body {
  std::string text;  ///< all resource records except the SOA
  /// Why the first invalid record or host was left out; empty if all are valid.
  std::string problem;
};
zone_body render_zone_body(const state::zone_settings& zone, std::vector<zone_host> hosts,
                           const std::vector<zone_record>& records);
/// Returns the whole zone file.
/// @param serial the SOA serial, which must grow with each change
std::string zone_file(const state::zone_settings& zone, const std::string& body,
                      std::uint64_t serial);
/// Returns the serial of a file that `zone_file` wrote, or 0.
std::uint64_t serial_in(const std::string& file);

/// Returns the "server:" and "remote-control:" clauses of nsd's configuration.
/// @param address the value of `core.dns_address` @param directory writable by nsd
/// @param control_socket empty: remote control is off @errors errc::bad_request
result<std::string> nsd_server_clauses(const std::string& address, const std::string& directory,
                                       const std::string& control_socket);
/// Returns the "key:" and "zone:" clauses of one zone.
std::string nsd_zone_clauses(const state::zone_settings& zone, const std::string& file);

}  // namespace muster::networks
