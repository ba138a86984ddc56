#include "actors/state/networks/zone_settings.hpp"

#include "schemas/basic/quotes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"

#include <algorithm>

namespace muster::state {

namespace {

failure invalid_zone_value(std::string_view key, const std::string& why) {
  return fail(errc::bad_request, "Invalid value for " + in_quotes(key) + ": " + why);
}

std::string not_a_dns_name(const std::string& name) {
  return in_quotes(name.substr(0, 400)) +
         " is not a valid DNS name (at most 63 characters between dots, 253 in all)";
}

/// Returns whether the text is canonical Base64. nsd refuses Base64 whose unused last bits are not
/// zero.
bool is_canonical_base64(std::string_view text) {
  constexpr std::string_view alphabet =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  constexpr std::size_t length_max = 4096;
  const auto digits = text.substr(0, text.find_first_not_of(alphabet));
  const auto padding = text.substr(digits.size());
  if (digits.empty() || text.size() % 4 != 0 || text.size() > length_max) return false;
  const auto last = alphabet.find(digits.back());
  return padding.empty() || (padding == "=" && last % 4 == 0) ||
         (padding == "==" && last % 16 == 0);
}

result<std::vector<zone_peer>> parse_zone_peers(const network_zone& zone) {
  constexpr std::string_view start = "peers.";
  std::map<std::string, zone_peer> by_name;
  for (const auto& [key, value] : zone.config) {
    const auto dot = key.rfind('.');
    if (!key.starts_with(start) || dot < start.size() || value.empty()) continue;
    const auto name = key.substr(start.size(), dot - start.size());
    auto& peer = by_name[name];
    if (!key.ends_with(".key")) {
      peer.address = net::address::parse(value);
      if (!peer.address) return invalid_zone_value(key, "use a single IP address");
      continue;
    }
    const auto key_name = zone.name + "_" + name;
    peer.key_name = net::zone_name::parse(key_name + ".");
    if (!peer.key_name)
      return invalid_zone_value(
          key, "the TSIG key name " + not_a_dns_name(key_name) + "; choose a shorter peer name");
    if (!is_canonical_base64(value))
      return invalid_zone_value(key, "use a secret in Base64, of at most 4096 characters");
    peer.secret = value;
  }
  std::vector<zone_peer> peers;
  peers.reserve(by_name.size());
  for (auto& [name, peer] : by_name) peers.push_back(std::move(peer));
  return peers;
}

}  // namespace

result<zone_settings> parse_zone(const network_zone& zone) {
  const auto origin = net::zone_name::parse(zone.name);
  if (!origin) return fail(errc::bad_request, "The zone's name " + not_a_dns_name(zone.name));
  std::vector<net::zone_name> servers;
  for (const auto& text : units::words(value_in(zone.config, "dns.nameservers"))) {
    auto server = net::zone_name::parse(text);
    if (!server) return invalid_zone_value("dns.nameservers", not_a_dns_name(text));
    servers.push_back(*std::move(server));
  }
  if (servers.empty()) servers.push_back(*origin);
  const auto contacts = units::words(value_in(zone.config, "dns.contact"));
  auto mailbox = contacts.empty() ? "hostmaster." + servers.front().text() : contacts.front();
  std::replace(mailbox.begin(), mailbox.end(), '@', '.');
  const auto contact = net::zone_name::parse(mailbox);
  if (!contact)
    return invalid_zone_value("dns.contact", not_a_dns_name(mailbox) + "; set a shorter address");
  auto peers = parse_zone_peers(zone);
  MUSTER_TRY(peers);
  return zone_settings{*origin, std::move(servers), *contact, *std::move(peers)};
}

std::vector<std::string> key_names_of(const zone_settings& zone) {
  std::vector<std::string> names;
  for (const auto& peer : zone.peers)
    if (peer.key_name) names.push_back(text_rules::lower(peer.key_name->text()));
  return names;
}

result<net::zone_name> record_name_in(const net::zone_name& origin, const zone_record& record) {
  if (record.name == "@") return origin;
  if (auto name = origin.child(record.name)) return *std::move(name);
  return fail(errc::bad_request, "Invalid name of a network zone record: " +
                                     not_a_dns_name(record.name + "." + origin.text()) +
                                     "; choose a shorter name");
}

}  // namespace muster::state
