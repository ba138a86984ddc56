#include "actors/networks/rules/overlay_addresses.hpp"

#include "actors/state/networks/network_numbers.hpp"

namespace muster::networks {

namespace {

constexpr unsigned member_numbers = 65536;

unsigned number_of(member_id of) { return static_cast<unsigned>(of.value % member_numbers); }

}  // namespace

uplink uplink_of(const std::string& data_dir, const network& overlay) {
  const auto slot = static_cast<std::int64_t>(
      (state::uplink_slot(overlay) + std::hash<std::string>{}(data_dir)) % state::uplink_count);
  const auto end = [&](int family, int side) {
    const auto address = uplink_subnet(family).host.plus(2 * slot + side);
    return net::prefix{address, address.bit_count() - 1};
  };
  return {"muo" + std::to_string(slot), end(4, 0), end(4, 1), end(6, 0), end(6, 1)};
}

net::prefix uplink_subnet(int family) {
  return *net::prefix::parse(family == 4 ? "169.254.64.0/19" : "fd6d:7573::/64");
}

net::address inner_address(const object& published, int family) {
  return inner_subnet(family).host.plus(state::inner_slot(published));
}

net::prefix inner_subnet(int family) {
  return *net::prefix::parse(family == 4 ? "169.254.96.0/19" : "fd6d:7573:0:1::/64");
}

net::mac_address tunnel_mac(member_id of) {
  return {{2, 0, 0, 1, static_cast<std::uint8_t>(number_of(of) >> 8),
           static_cast<std::uint8_t>(number_of(of))}};
}

net::address hop_address(member_id of, int family) {
  return (family == 4 ? hop_subnet4().host : *net::address::parse("fe80::1:0")).plus(number_of(of));
}

net::prefix hop_subnet4() { return *net::prefix::parse("169.254.128.0/17"); }

unsigned next_hop_id(member_id of, int family) {
  return number_of(of) + (family == 4 ? 0 : member_numbers);
}

unsigned return_mark(member_id of) { return number_of(of) << 16; }

unsigned return_table(member_id of) {
  constexpr unsigned first_table = 1000;
  return first_table + number_of(of);
}

net::address wireguard_address(member_id of) {
  return net::address::parse("10.0.0.0")->plus(number_of(of));
}

net::address resolver_address6(member_id of) {
  return net::address::parse("fd6d:7573:0:2::")->plus(number_of(of));
}

net::prefix internal_subnet(int family) {
  return *net::prefix::parse(family == 4 ? "169.254.0.0/16" : "fd6d:7573::/48");
}

}  // namespace muster::networks
