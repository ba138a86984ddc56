#include "actors/networks/rules/dnsmasq_arguments.hpp"
#include "http/resources/spreads/spread_wishes.hpp"
#include "storage/rows/map_view.hpp"

#include <boost/test/unit_test.hpp>

using namespace muster;
using namespace muster::http;

namespace {

/// A cluster of n1 … and what is put into it.
struct world {
  storage::map_view state;
  std::uint64_t index = 0;

  explicit world(int members, bool enabled = true) {
    cluster c;
    c.head.id = {1};
    c.enabled = enabled;
    put(c);
    for (int i = 1; i <= members; ++i) {
      member m;
      m.head.id = {static_cast<std::uint64_t>(i)};
      m.name = "n" + std::to_string(i);
      put(m);
    }
  }
  void put(object row) {
    row_changes changes;
    if (is_named(table_of(row)))
      changes.names[{table_of(row), {}, std::string(name_of(row))}] = head_of(row).id;
    const auto key = key_of(row);
    changes.rows[key] = std::make_shared<const object>(std::move(row));
    state.write(changes, {++index});
  }
  /// Carries out what a wish came to; gives why not.
  std::string take(const result<command_body>& body) {
    if (!body) return body.error().detail;
    if (const auto* made = std::get_if<create_object>(&*body)) {
      object row = made->value;
      head_of(row).id = {100};
      put(row);
    } else {
      put(std::get<replace_object>(*body).value);
    }
    return {};
  }
};

spread_wish a_pool(const char* target = "", string_map config = {}) {
  spread_wish w;
  w.name = "p";
  w.kind = "dir";
  w.target = target;
  w.config = std::move(config);
  w.self = {1};
  return w;
}

std::uint64_t some_number() {
  static std::uint64_t n = 0;
  return n++;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(wishes)

BOOST_AUTO_TEST_CASE(each_member_defines_before_all_create) {
  world w(2);
  BOOST_TEST(w.take(create_on_all(w.state, a_pool(), some_number)) ==
             "Pool not pending on any node (use --target <node> first)");
  BOOST_TEST(w.take(define_on_member(w.state, a_pool("n1", {{"size", "123"}}))) ==
             "Invalid option for storage pool \"p\" option \"size\"");
  BOOST_TEST(w.take(define_on_member(w.state, a_pool("n1", {{"source", "/a"}}))) == "");
  BOOST_TEST(w.take(define_on_member(w.state, a_pool("n1"))) ==
             "The storage pool already defined on member \"n1\"");
  BOOST_TEST(w.take(create_on_all(w.state, a_pool(), some_number)) ==
             "Pool not defined on nodes: n2");
  BOOST_TEST(w.take(define_on_member(w.state, a_pool("n2", {{"user.a", "1"}}))) ==
             "Config key \"user.a\" may not be used as member-specific key");
  BOOST_TEST(w.take(define_on_member(w.state, a_pool("n2"))) == "");
  BOOST_TEST(w.take(create_on_all(w.state, a_pool("", {{"source", "/x"}}), some_number)) ==
             "Config key \"source\" is cluster member specific");
  BOOST_TEST(w.take(create_on_all(w.state, a_pool("", {{"user.a", "1"}}), some_number)) == "");
  const auto p = *w.state.by_name<storage_pool>({}, "p");
  BOOST_TEST(!p.across.is_pending);
  BOOST_CHECK((p.config == string_map{{"user.a", "1"}}));
  BOOST_CHECK((p.across.parts.at({1}).config == string_map{{"source", "/a"}}));
  BOOST_TEST(w.take(create_on_all(w.state, a_pool(), some_number)) ==
             "The storage pool is already created");
}

BOOST_AUTO_TEST_CASE(one_server_creates_at_once_with_keys_of_both_kinds) {
  for (const bool enabled : {false, true}) {
    world w(1, enabled);
    const auto wish = a_pool("", {{"source", "/a"}, {"user.a", "1"}});
    BOOST_TEST(w.take(create_on_all(w.state, wish, some_number)) == "");
    const auto p = *w.state.by_name<storage_pool>({}, "p");
    BOOST_CHECK((shown_config(p, member_id{1}) == wish.config));
    BOOST_CHECK((shown_config(p, std::nullopt) == string_map{{"user.a", "1"}}));
  }
  world w(1, false);
  BOOST_TEST(w.take(define_on_member(w.state, a_pool("n1"))) ==
             "Target only allowed when clustered");
}

BOOST_AUTO_TEST_CASE(a_change_stays_on_its_side) {
  world w(1);
  w.take(create_on_all(w.state, a_pool("", {{"source", "/a"}, {"user.a", "1"}}), some_number));
  const auto change = [&](spread_wish wish) {
    return w.take(change_spread(w.state, *find_spread(w.state, pool_noun, "p"), std::move(wish),
                                some_number));
  };
  BOOST_TEST(change(a_pool("", {{"source", "/b"}})) ==
             "Config key \"source\" is cluster member specific");
  BOOST_TEST(change(a_pool("n1", {{"user.a", "2"}})) ==
             "Config key \"user.a\" may not be used as member-specific key");
  BOOST_TEST(change(a_pool("n1", {{"source", "/b"}})) ==
             "The \"source\" of a storage pool cannot be changed");
  BOOST_TEST(change(a_pool("", {{"user.b", "2"}})) == "");
  const auto p = *w.state.by_name<storage_pool>({}, "p");
  BOOST_CHECK((shown_config(p, member_id{1}) == string_map{{"source", "/a"}, {"user.b", "2"}}));
}

BOOST_AUTO_TEST_CASE(a_new_bridge_gets_a_subnet_that_is_free) {
  world w(1);
  network other;
  other.head.id = {7};
  other.name = "other";
  other.type = "bridge";
  other.config["ipv4.address"] = "10.0.0.1/16";
  w.put(other);
  string_map config;
  fill_defaults(network_noun, "bridge", w.state, config, some_number);
  const auto gateway = net::parse_gateway4(config["ipv4.address"]);
  BOOST_REQUIRE(gateway.has_value());
  BOOST_TEST(!net::range::parse("10.0.0.0/16")->contains(gateway->host));
  BOOST_TEST(config["ipv4.nat"] == "true");
  BOOST_TEST(config["ipv6.address"] == "none");
  string_map asked{{"ipv4.address", "none"}, {"ipv6.address", "auto"}};
  fill_defaults(network_noun, "bridge", w.state, asked, some_number);
  BOOST_TEST(asked["ipv6.address"].starts_with("fd42:"));
  BOOST_TEST(asked["ipv6.address"].ends_with("::1/64"));
  BOOST_TEST(asked["ipv6.nat"] == "true");
  BOOST_TEST(!asked.contains("ipv4.nat"));
}

BOOST_AUTO_TEST_CASE(a_bridge_says_what_its_configuration_wants) {
  const auto said = [](string_map config) {
    std::string all;
    for (const auto& word : networks::bridge_dnsmasq_arguments(*net::interface_name::parse("br0"),
                                                               net::parse_network_config(config)))
      all += word + " ";
    return all;
  };
  const std::string names =
      "--interface=br0 --domain=incus --local=/incus/ --interface-name=_gateway.incus,br0 ";
  BOOST_TEST(said({{"ipv4.address", "10.1.2.1/24"}}) ==
             "--dhcp-range=10.1.2.2,10.1.2.254,1h " + names);
  BOOST_TEST(said({{"ipv4.address", "10.1.2.1/24"},
                   {"ipv4.dhcp.ranges", "10.1.2.5-10.1.2.9, 10.1.2.20-10.1.2.29"},
                   {"ipv4.dhcp.expiry", "5m"},
                   {"ipv4.dhcp.routes", "10.9.0.0/16, 10.1.2.3"},
                   {"dns.mode", "none"}}) ==
             "--dhcp-range=10.1.2.5,10.1.2.9,5m --dhcp-range=10.1.2.20,10.1.2.29,5m "
             "--dhcp-option-force=121,10.9.0.0/16,10.1.2.3 --interface=br0 "
             "--dhcp-fqdn --domain=invalid --dhcp-option=15 ");
  BOOST_TEST(said({{"ipv4.address", "10.1.2.1/24"},
                   {"ipv4.dhcp", "false"},
                   {"ipv6.address", "fd42::1/64"}}) ==
             "--enable-ra --dhcp-range=::,constructor:br0,ra-stateless,ra-names " + names);
  BOOST_TEST(said({{"ipv4.address", "10.1.2.1/24"},
                   {"ipv6.address", "fd42::1/64"},
                   {"dns.nameservers", "9.9.9.9, 2620:fe::fe"}}) ==
             "--dhcp-range=10.1.2.2,10.1.2.254,1h --dhcp-option-force=6,9.9.9.9 --enable-ra "
             "--dhcp-range=::,constructor:br0,ra-stateless,ra-names "
             "--dhcp-option-force=option6:dns-server,[2620:fe::fe] " +
                 names);
  BOOST_TEST(said({{"ipv4.address", "none"}, {"ipv6.address", "none"}}) == "");
}

BOOST_AUTO_TEST_CASE(ranges_of_addresses_are_read_whole_or_not) {
  const auto two = net::parse_dhcp_ranges("10.1.2.5-10.1.2.9, 10.1.2.20-10.1.2.29");
  BOOST_REQUIRE(two.has_value());
  BOOST_TEST(two->size() == 2U);
  for (const char* bad :
       {"10.1.2.5", "10.1.2.9-10.1.2.5", "10.1.2.5-", "a-b", "10.1.2.5-10.1.2.9x"})
    BOOST_TEST(!net::parse_dhcp_ranges(bad).has_value(), bad);
}

BOOST_AUTO_TEST_CASE(dhcp_gives_out_all_but_the_bridge_itself) {
  const auto range = [](const char* text) {
    const auto all = net::default_dhcp_range(*net::parse_gateway4(text));
    return all.first.text() + "-" + all.last.text();
  };
  BOOST_TEST(range("10.1.2.1/24") == "10.1.2.2-10.1.2.254");
  BOOST_TEST(range("10.1.2.254/24") == "10.1.2.1-10.1.2.253");
  BOOST_TEST(range("10.1.2.1/30") == "10.1.2.2-10.1.2.2");
  for (const char* bad : {"10.1.2.1", "10.1.2.256/24", "10.1.2.1/31", "10.1.2.1/24x", ""})
    BOOST_TEST(!net::parse_gateway4(bad).has_value());
}

BOOST_AUTO_TEST_SUITE_END()
