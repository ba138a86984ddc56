#include "actors/state/networks/host_reports.hpp"

#include "actors/state/handlers.hpp"

#include <algorithm>
#include <sstream>

namespace muster::state {

namespace {

unsigned port_part(const std::string& address) {
  const auto colon = address.rfind(':');
  if (colon == std::string::npos) return 0;
  return net::parse_number(address.substr(colon + 1), UINT16_MAX, net::number_syntax::lenient)
      .value_or(0);
}

template <class Value>
std::vector<Value> reported_values(const std::vector<std::string>& texts) {
  std::vector<Value> values;
  for (const auto& text : texts)
    if (const auto value = Value::parse(text)) values.push_back(*value);
  return values;
}

std::vector<host_listener> listeners_of(const member_host& host, const host_report& report) {
  using enum net::transport;
  std::vector<host_listener> all;
  if (host.port != 0)
    all = {{tcp, std::nullopt, host.port, "the API"},
           {udp, std::nullopt, host.port, "the tunnels"},
           {udp, std::nullopt, host.wireguard_port(), "the encrypted tunnels"}};
  for (const auto& text : report.listeners) {
    std::string protocol;
    std::string address;
    unsigned port = 0;
    std::istringstream(text) >> protocol >> address >> port;
    auto local_address = net::address::parse(address);
    if (local_address && local_address->bytes == net::address{}.bytes) local_address.reset();
    all.push_back({net::parse_transport(protocol).value_or(tcp), local_address, port, "a service"});
  }
  return all;
}

member_host host_of(const state_view& s, const member& row) {
  const auto report = s.row<host_report>({}, row.head.id).value_or(host_report{});
  member_host host;
  host.id = row.id();
  host.name = row.name;
  host.is_witness = row.is_witness;
  host.is_chassis = std::find(row.roles.begin(), row.roles.end(), "ovn-chassis") != row.roles.end();
  host.is_offline = s.row<member_standing>({}, row.head.id).value_or(member_standing{}).is_offline;
  host.tunnel_address = net::address::parse(host_part(row.address));
  if (!host.tunnel_address) host.tunnel_address = net::address::parse(report.tunnel_address);
  host.port = port_part(row.address);
  host.addresses = reported_values<net::prefix>(report.addresses);
  if (host.tunnel_address && !host.has_address(*host.tunnel_address))
    host.addresses.push_back(net::prefix::of(*host.tunnel_address));
  host.routes = reported_values<net::prefix>(report.routes);
  host.gateways = reported_values<net::address>(report.gateways);
  host.listeners = listeners_of(host, report);
  host.shared_addresses = reported_values<net::address>(report.shared_addresses);
  return host;
}

}  // namespace

bool member_host::has_address(const net::address& one) const {
  return std::any_of(addresses.begin(), addresses.end(),
                     [&](const net::prefix& own) { return own.host == one; });
}

unsigned member_host::wireguard_port() const { return port == UINT16_MAX ? port - 1 : port + 1; }

std::vector<member_host> member_hosts(const state_view& s) {
  std::vector<member_host> hosts;
  s.each(table::member, std::nullopt, [&](const object& row) {
    hosts.push_back(host_of(s, std::get<member>(row)));
    return true;
  });
  return hosts;
}

std::string host_part(const std::string& address) {
  const auto host = address.substr(0, address.rfind(':'));
  return host.starts_with('[') && host.ends_with(']') ? host.substr(1, host.size() - 2) : host;
}

std::string listener_text(net::transport protocol, const net::address& address, unsigned port) {
  return net::text_of(protocol) + " " + address.text() + " " + std::to_string(port);
}

std::vector<std::string> members_serving(const std::vector<member_host>& hosts,
                                         const net::address& listen) {
  std::vector<std::string> names;
  for (const auto& host : hosts) {
    const auto& shared = host.shared_addresses;
    if (!host.is_offline && !host.is_witness &&
        (host.has_address(listen) || std::count(shared.begin(), shared.end(), listen) != 0))
      names.push_back(host.name);
  }
  return names;
}

outcome handle(transaction& tx, const requestor&, const report_host& b) {
  const auto key = key_of(b.value);
  if (key.where != table::host_report && key.where != table::device_report)
    return refuse(errc::bad_request, "The command does not contain a host report");
  if (!tx.row<member>({}, key.id)) return refuse(errc::not_found, "Cluster member not found");
  const auto stored = tx.get(key);
  auto next = b.value;
  head_of(next) = stored ? head_of(*stored) : record_head{};
  head_of(next).id = key.id;
  tx.put(next);
  return done(key.id);
}

}  // namespace muster::state
