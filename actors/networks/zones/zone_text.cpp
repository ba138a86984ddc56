#include "actors/networks/zones/zone_text.hpp"

#include "actors/state/networks/zone_entries.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/net/names.hpp"
#include "schemas/net/ports.hpp"

#include <algorithm>
#include <set>
#include <sstream>

namespace muster::networks {

namespace {

constexpr std::uint64_t default_ttl = 300;

bool is_reverse_name(const std::string& zone) {
  return zone.ends_with("in-addr.arpa") || zone.ends_with("ip6.arpa");
}

void add_resource(zone_body& to, const net::zone_name& name, std::uint64_t ttl,
                  const std::string& type, const std::string& value) {
  to.text += name.absolute() + " " +
             std::to_string(ttl == 0 ? default_ttl : std::min(ttl, state::zone_ttl_max)) + " IN " +
             type + " " + value + "\n";
}

void record_skipped(zone_body& of, const std::string& what, const std::string& why) {
  if (of.problem.empty()) of.problem = what + " is not served: " + why;
}

/// Returns the reverse DNS name of an address, such as "2.1.168.192.in-addr.arpa".
net::zone_name reverse_name(const net::address& address) {
  constexpr const char* digits = "0123456789abcdef";
  std::string name;
  for (std::size_t i = address.bytes.size(); i-- > (address.is_v4() ? 12U : 0U);)
    if (address.is_v4())
      name += std::to_string(address.bytes[i]) + ".";
    else
      name += {digits[address.bytes[i] & 15], '.', digits[address.bytes[i] >> 4], '.'};
  return *net::zone_name::parse(name + (address.is_v4() ? "in-addr.arpa" : "ip6.arpa"));
}

void add_zone_host(zone_body& to, const net::zone_name& origin, const zone_host& host) {
  const bool is_pointer = is_reverse_name(origin.text());
  const auto reversed = reverse_name(host.address);
  if (is_pointer && !reversed.text().ends_with("." + origin.text())) return;
  const auto text = host.name + "." + (is_pointer ? host.domain : origin.text());
  const auto name = net::zone_name::parse(text);
  if (!name)
    record_skipped(to, "The host " + in_quotes(text),
                   "it is not a valid DNS name; use a shorter name");
  else if (is_pointer)
    add_resource(to, reversed, 0, "PTR", name->absolute());
  else
    add_resource(to, *name, 0, host.address.is_v4() ? "A" : "AAAA", host.address.text());
}

void add_zone_record(zone_body& to, const net::zone_name& origin, const zone_record& record) {
  const auto name = state::record_name_in(origin, record);
  for (const auto& entry : record.entries) {
    const auto value = name ? state::entry_text(entry) : name.error();
    if (value)
      add_resource(to, *name, entry.ttl, entry.type, *value);
    else
      record_skipped(to, "The record " + in_quotes(record.name), value.error().detail);
  }
}

/// Converts "HOST", "HOST:PORT", "[HOST]:PORT" or ":PORT" to nsd's "HOST@PORT".
std::optional<std::string> nsd_listen_address(std::string_view text) {
  constexpr unsigned port_max = 65535;
  const auto colon = text.rfind(':');
  const bool has_port =
      colon != std::string_view::npos && !text.ends_with(']') && !net::address::parse(text);
  auto host = has_port ? text.substr(0, colon) : text;
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  const auto port = net::parse_number(has_port ? text.substr(colon + 1) : "53", port_max,
                                      net::number_syntax::lenient);
  const auto address = net::address::parse(host.empty() ? "0.0.0.0" : host);
  const auto interface = net::interface_name::parse(host);
  if (!port || (!address && !interface)) return std::nullopt;
  return (address ? address->text() : interface->text()) + "@" + std::to_string(*port);
}

}  // namespace

bool is_reverse(const network_zone& z) { return is_reverse_name(z.name); }

zone_body render_zone_body(const state::zone_settings& zone, std::vector<zone_host> hosts,
                           const std::vector<zone_record>& records) {
  zone_body body;
  for (const auto& server : zone.name_servers)
    add_resource(body, zone.origin, 0, "NS", server.absolute());
  std::set<std::string> aliases;  // a name with a CNAME may have no other records
  for (const auto& record : records)
    for (const auto& entry : record.entries)
      if (entry.type == "CNAME") aliases.insert(text_rules::lower(record.name));
  std::sort(hosts.begin(), hosts.end());
  hosts.erase(std::unique(hosts.begin(), hosts.end()), hosts.end());
  for (const auto& host : hosts)
    if (is_reverse_name(zone.origin.text()) || !aliases.contains(text_rules::lower(host.name)))
      add_zone_host(body, zone.origin, host);
  for (const auto& record : records) add_zone_record(body, zone.origin, record);
  return body;
}

std::string zone_file(const state::zone_settings& zone, const std::string& body,
                      std::uint64_t serial) {
  return zone.origin.absolute() + " 3600 IN SOA " + zone.name_servers.front().absolute() + " " +
         zone.contact.absolute() + " " + std::to_string(serial) + " 120 60 86400 30\n" + body;
}

std::uint64_t serial_in(const std::string& file) {
  std::istringstream words(file.substr(0, file.find('\n')));
  std::string word;
  constexpr int place = 7;
  for (int i = 0; i < place; ++i) words >> word;
  return units::number(word).value_or(0);
}

result<std::string> nsd_server_clauses(const std::string& address, const std::string& directory,
                                       const std::string& control_socket) {
  const auto listen = nsd_listen_address(address);
  if (!listen)
    return fail(errc::bad_request, "The DNS server cannot listen on " + in_quotes(address) +
                                       ": set core.dns_address to an IP address and a port");
  return "server:\nip-address: " + *listen +
         "\nusername: nsd\nchroot: \"\"\nzonesdir: \"\"\ndatabase: \"\"\nserver-count: 1\n"
         "hide-version: yes\nxfrdfile: \"\"\npidfile: " +
         in_quotes(directory + "/pid") + "\nzonelistfile: " + in_quotes(directory + "/list") +
         "\nxfrdir: " + in_quotes(directory) + "\nlogfile: " + in_quotes(directory + "/log") +
         "\nremote-control:\ncontrol-enable: " +
         (control_socket.empty() ? "no" : "yes\ncontrol-interface: " + in_quotes(control_socket)) +
         "\n";
}

std::string nsd_zone_clauses(const state::zone_settings& zone, const std::string& file) {
  std::string keys;
  std::string access;
  for (const auto& peer : zone.peers) {
    const auto key = peer.key_name ? peer.key_name->absolute() : "NOKEY";
    if (peer.key_name)
      keys += "key:\nname: " + in_quotes(key) +
              "\nalgorithm: hmac-sha256\nsecret: " + in_quotes(peer.secret) + "\n";
    const auto sources = peer.address ? std::vector{peer.address->text()}
                                      : std::vector<std::string>{"0.0.0.0/0", "::/0"};
    for (const auto& source : sources)
      for (const char* right : {"allow-query: ", "provide-xfr: "})
        access += right + source + " " + key + "\n";
  }
  return keys + "zone:\nname: " + in_quotes(zone.origin.text()) + "\nzonefile: " + in_quotes(file) +
         "\n" + access;
}

}  // namespace muster::networks
