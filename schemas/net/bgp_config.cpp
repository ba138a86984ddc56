#include "schemas/net/bgp_config.hpp"

#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/net/names.hpp"

#include <algorithm>

namespace muster::net {

std::optional<std::uint32_t> parse_asn(std::string_view text) {
  const auto number = units::number(text, UINT32_MAX - 1).value_or(0);
  return number == 0 ? std::nullopt : std::optional(static_cast<std::uint32_t>(number));
}

std::optional<unsigned> parse_hold_time(std::string_view text) {
  constexpr unsigned seconds_min = 3;  // RFC 4271
  const auto seconds = units::number(text, UINT16_MAX).value_or(0);
  return seconds < seconds_min ? std::nullopt : std::optional(static_cast<unsigned>(seconds));
}

bool is_bgp_password(std::string_view text) {
  constexpr std::size_t length_max = 80;  // the kernel's limit for a TCP MD5 key
  return text.size() <= length_max && std::ranges::all_of(text, [](char c) {
           return c >= ' ' && c <= '~' && c != '"' && c != '\\';
         });
}

result<std::vector<bgp_peer>> parse_bgp_peers(const string_map& config) {
  const std::string start = "bgp.peers.";
  std::vector<bgp_peer> all;
  for (auto at = config.lower_bound(start); at != config.end() && at->first.starts_with(start);
       ++at) {
    const auto name = at->first.substr(start.size(), at->first.rfind('.') - start.size());
    if (!all.empty() && all.back().name == name) continue;
    const auto value = [&](const char* key) { return value_in(config, start + name + key); };
    bgp_peer peer{name, address::parse(value(".address")), parse_asn(value(".asn")),
                  value(".password")};
    peer.hold_time_s = parse_hold_time(value(".holdtime")).value_or(peer.hold_time_s);
    const auto invalid = [&](const std::string& why) {
      return fail(errc::bad_request, "Invalid BGP peer " + in_quotes(name) + ": " + why);
    };
    if (!dns_name::parse(name))
      return invalid("use at most 63 letters, digits, hyphens and underscores for its name");
    peer.interface = interface_name::parse(value(".interface"));
    if (peer.interface && peer.remote) return invalid("set either its address or its interface");
    if (!is_bgp_password(peer.password))
      return invalid(
          "use at most 80 ASCII characters for its password, without double quotes and "
          "backslashes");
    if (const auto use = peer.remote ? reserved_use(range::of(*peer.remote)) : "";
        !use.empty() && use != "loopback" && !(peer.remote->is_v4() && use == "link-local"))
      return invalid("its address must not be " + std::string(use));
    if (all.size() == bgp_peers_max)
      return invalid("a network can have at most " + std::to_string(bgp_peers_max) + " peers");
    all.push_back(std::move(peer));
  }
  return all;
}

}  // namespace muster::net
