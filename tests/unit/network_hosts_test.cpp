#include "actors/networks/model_builder.hpp"
#include "actors/networks/networks_actor.hpp"
#include "actors/networks/reconcile_scope.hpp"
#include "actors/networks/rules/router_rules.hpp"
#include "actors/state/networks/network_numbers.hpp"
#include "actors/state/spreads/warning_scope.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "tests/unit/network_world.hpp"
#include "schemas/problems/warning_types.hpp"

using namespace muster;

namespace {

/// A cluster whose member is on 192.0.2.0/24 with the gateway 192.0.2.254, has a route to
/// 198.51.100.0/24, and runs sshd.
struct hosts_world : net_world {
  explicit hosts_world(std::uint32_t level = levels::of_this_build) : net_world(level) {
    host_report report;
    report.head.id = {1};
    report.addresses = {"192.0.2.1/24"};
    report.routes = {"198.51.100.0/24"};
    report.gateways = {"192.0.2.254"};
    report.listeners = {"tcp 0.0.0.0 22"};
    if (level >= levels::sixth) must(report_host{report});
  }
  [[nodiscard]] network row(object_id id, project_id in = {}) const {
    return *state.row<network>(in, id);
  }
  static network overlay(const std::string& name, string_map config, project_id in = {}) {
    network made;
    made.head.project = in;
    made.name = name;
    made.type = "ovn";
    made.config = std::move(config);
    return made;
  }
  static network_forward forward(const network& on, const std::string& listen,
                                 const std::string& protocol = {}, const std::string& port = {}) {
    network_forward made;
    made.head.project = {on.head.id.value};
    made.home = on.head.project;
    made.name = listen;
    if (!protocol.empty()) made.ports = {{protocol, port, "10.7.0.2", {}, {}}};
    return made;
  }
  /// Creates a restricted project with its own networks, and returns its client.
  requestor add_tenant(project_id& id) {
    project made;
    made.name = "shop";
    made.config = {{"features.networks", "true"},
                   {"restricted", "true"},
                   {"restricted.networks.uplinks", "any"},
                   {"restricted.networks.subnets", "any:192.0.2.64/28"}};
    id = {must(create_object{made}).value};
    certificate client;
    client.fingerprint = std::string(64, 'a');
    client.restricted = true;
    client.projects = {"shop"};
    return {client.fingerprint,          "tls",   "192.0.2.9:1", principal_kind::restricted,
            must(create_object{client}), {"shop"}};
  }
};

bool has_text(const std::string& text, const char* part) { return text.find(part) != text.npos; }

}  // namespace

BOOST_AUTO_TEST_SUITE(networks_and_hosts)

BOOST_AUTO_TEST_CASE(a_routed_subnet_that_conflicts_with_a_member_is_refused) {
  hosts_world w;
  for (const auto& [subnet, why] : {std::pair{"192.0.2.200/24", "an address of member \"n1\""},
                                    {"192.0.2.253/30", "a gateway of member \"n1\""},
                                    {"192.0.2.65/26", "a link of member \"n1\""},
                                    {"198.51.0.1/16", "has a route to 198.51.100.0/24"},
                                    {"10.0.0.129/25", "overlaps with another network"},
                                    {"169.254.64.1/24", "link-local"}}) {
    const auto said =
        w.refused(create_object{hosts_world::overlay("new", {{"ipv4.address", subnet}})});
    BOOST_TEST(has_text(said, why), said);
  }
  const auto hidden = w.must(create_object{
      hosts_world::overlay("new", {{"ipv4.address", "192.0.2.200/24"}, {"ipv4.nat", "true"}})});
  auto without_nat = w.row(hidden);
  without_nat.config.erase("ipv4.nat");
  BOOST_TEST(has_text(w.refused(replace_object{without_nat, {}}), "an address of member"));
}

BOOST_AUTO_TEST_CASE(two_bridges_may_share_a_subnet_but_not_their_dns_address) {
  hosts_world w;
  const auto bridge = [](const std::string& name, string_map config) {
    auto made = hosts_world::overlay(name, std::move(config));
    made.type = "bridge";
    return made;
  };
  w.must(create_object{bridge("first", {{"ipv4.address", "10.50.0.1/24"}})});
  BOOST_TEST(w.refused(create_object{bridge("second", {{"ipv4.address", "10.50.0.1/24"}})}) ==
             "Network \"second\" cannot use the address 10.50.0.1: the bridge \"first\" serves DNS "
             "at that address. Choose another address");
  w.must(create_object{bridge("silent", {{"ipv4.address", "10.50.0.1/24"}, {"dns.mode", "none"}})});
  auto beside = w.row(w.must(create_object{bridge("beside", {{"ipv4.address", "10.50.0.2/24"}})}));
  beside.config["ipv4.address"] = "10.50.0.1/24";
  BOOST_TEST(has_text(w.refused(replace_object{beside, {}}), "serves DNS at that address"));
}

BOOST_AUTO_TEST_CASE(a_listen_address_or_port_that_a_member_needs_is_refused) {
  hosts_world w;
  const auto lan = w.row(w.lan);
  const std::pair<network_forward, const char*> refused[]{
      {hosts_world::forward(lan, "127.0.0.1"), "loopback"},
      {hosts_world::forward(lan, "224.0.0.18"), "multicast"},
      {hosts_world::forward(lan, "192.0.2.254"), "gateway"},
      {hosts_world::forward(lan, "192.0.2.255"), "broadcast"},
      {hosts_world::forward(lan, "192.0.2.1", "tcp", "20-25"), "port 22 for a service"},
      {hosts_world::forward(lan, "192.0.2.1", "tcp", "8443"), "the API"},
      {hosts_world::forward(lan, "192.0.2.1", "udp", "8444"), "the encrypted tunnels"},
      {hosts_world::forward(lan, "192.0.2.100", "tcp", "0120"), "leading zeros"}};
  for (const auto& [forward, why] : refused) {
    const auto said = w.refused(create_object{forward});
    BOOST_TEST(has_text(said, why), said);
  }
  auto all_ports = hosts_world::forward(lan, "192.0.2.1");
  all_ports.config = {{"target_address", "10.7.0.2"}};
  BOOST_TEST(has_text(w.refused(create_object{all_ports}), "cannot give up all its ports"));
  w.must(create_object{hosts_world::forward(lan, "192.0.2.1", "udp", "22")});
  w.must(create_object{hosts_world::forward(lan, "192.0.2.100", "tcp", "22")});
  w.must(create_object{hosts_world::forward(lan, "2001:db8::1")});
  BOOST_TEST(
      has_text(w.refused(create_object{hosts_world::forward(lan, "2001:DB8:0::1")}), "overlaps"));
}

BOOST_AUTO_TEST_CASE(
    tenant_can_create_forwards_only_within_its_subnets_and_cannot_disable_isolation) {
  hosts_world w;
  project_id shop;
  const auto tenant = w.add_tenant(shop);
  const auto as_tenant = [&](command_body body) { return w.apply(std::move(body), {}, tenant); };
  const auto made = as_tenant(create_object{
      hosts_world::overlay("own", {{"ipv4.address", "10.7.0.1/24"}, {"ipv4.nat", "true"}}, shop)});
  BOOST_REQUIRE_MESSAGE(made.done, made.why.detail);
  auto own = w.row(made.id, shop);
  BOOST_CHECK(state::isolation_of(w.state, own) == state::isolation::everybody);
  BOOST_TEST(as_tenant(create_object{hosts_world::forward(own, "192.0.2.65")}).done);
  for (const auto& forward :
       {hosts_world::forward(own, "192.0.2.100"), hosts_world::forward(w.row(w.lan), "192.0.2.66")})
    BOOST_CHECK(as_tenant(create_object{forward}).why.code == errc::forbidden);
  own.config["security.isolation"] = "false";
  BOOST_CHECK(as_tenant(replace_object{own, {}}).why.code == errc::forbidden);
  w.must(replace_object{own, {}});
  BOOST_CHECK(state::isolation_of(w.state, w.row(made.id, shop)) == state::isolation::nobody);
}

BOOST_AUTO_TEST_CASE(isolation_blocks_broadcasts_but_allows_the_forwards_of_all_networks) {
  hosts_world w;
  project_id shop;
  w.add_tenant(shop);
  const auto own = w.must(create_object{
      hosts_world::overlay("own", {{"ipv4.address", "10.9.0.1/24"}, {"ipv4.nat", "true"}}, shop)});
  w.must(create_object{hosts_world::forward(w.row(w.lan), "192.0.2.100")});
  auto on_bridge = hosts_world::forward(w.row(w.bridge), "192.0.2.1", "tcp", "8081");
  on_bridge.ports[0].target_address = "10.0.0.2";
  w.must(create_object{on_bridge});
  BOOST_TEST(networks::scope_of(w.last)->includes({table::network, shop, own}));
  const auto rules = networks::router_rules(networks::build_model(w.state, w.row(own, shop), {1}));
  BOOST_TEST(
      has_text(rules,
               "ip daddr 192.0.2.1 tcp dport 8081 return\nip daddr { 10.0.0.0/24, 10.7.0.0/29, "
               "169.254.0.0/16, 192.0.2.1, 192.0.2.255 } goto do_reject\n"),
      rules);
}

BOOST_AUTO_TEST_CASE(a_subnet_may_not_cover_the_listen_address_of_another_project) {
  hosts_world w;
  project_id shop;
  w.add_tenant(shop);
  const auto own = w.must(create_object{
      hosts_world::overlay("own", {{"ipv4.address", "10.9.0.1/24"}, {"ipv4.nat", "true"}}, shop)});
  w.must(create_object{hosts_world::forward(w.row(own, shop), "203.0.113.70")});
  const auto covering = hosts_world::overlay("new", {{"ipv4.address", "203.0.113.65/26"}});
  BOOST_TEST(has_text(w.refused(create_object{covering}), "overlaps with another network"));
}

BOOST_AUTO_TEST_CASE(cluster_upgrade_gives_networks_with_the_same_uplink_address_distinct_uplinks) {
  hosts_world w(levels::fifth);
  auto numbers = *w.state.only<counters>();
  numbers.next_object = w.lan.value + state::uplink_count;
  row_changes aged;
  aged.rows[key_of(numbers)] = std::make_shared<const object>(numbers);
  w.state.write(aged, {w.index});
  const auto twin = w.must(create_object{hosts_world::overlay("twin", {})});
  const auto slot = state::uplink_slot(w.row(w.lan));
  BOOST_TEST(state::uplink_slot(w.row(twin)) == slot);
  w.must(raise_level{levels::sixth});
  BOOST_TEST(state::uplink_slot(w.row(w.lan)) == slot);
  BOOST_TEST(state::uplink_slot(w.row(twin)) != slot);
  auto lan = w.row(w.lan);
  BOOST_CHECK(state::isolation_of(w.state, lan) == state::isolation::nobody);
  BOOST_TEST(state::is_raised(w.state, warning_type::network_not_isolated, {}, key_of(lan)));
  lan.config["security.isolation"] = "true";
  w.must(replace_object{lan, {}});
  BOOST_CHECK(state::isolation_of(w.state, w.row(w.lan)) == state::isolation::restricted_projects);
  BOOST_TEST(!state::is_raised(w.state, warning_type::network_not_isolated, {}, key_of(lan)));
}

BOOST_AUTO_TEST_CASE(invalid_value_from_an_earlier_release_affects_only_its_own_network) {
  hosts_world w(levels::fifth);
  w.must(create_object{w.acl("octal", {rule("allow", "", "tcp", "0120")})});
  const auto id = w.must(create_object{
      hosts_world::overlay("old", {{"ipv4.address", "10.08.0.1/24"},
                                   {"ipv6.address", "fd42:$(id)::1/64"},
                                   {"security.acls", "octal"},
                                   {"security.acls.default.ingress.action", "allow"}})});
  w.must(raise_level{levels::sixth});
  const auto model = networks::build_model(w.state, w.row(id), {1});
  BOOST_TEST(model.config.ipv4.gateway->text() == "10.8.0.1/24");
  BOOST_TEST(!model.config.ipv6.gateway.has_value());
  BOOST_TEST(model.problems.size() == 3U);
  const auto rules = networks::router_rules(model);
  BOOST_TEST(has_text(rules, "oifname \"c*\" goto do_reject"), rules);
  BOOST_TEST(!has_text(rules, "$("));
  BOOST_TEST(networks::build_model(w.state, w.row(w.lan), {1}).problems.empty());
  BOOST_TEST(has_text(w.refused(create_object{w.acl("new", {rule("allow", "", "tcp", "0120")})}),
                      "leading zeros"));
}

BOOST_AUTO_TEST_CASE(firewall_rules_grow_linearly_with_the_number_of_address_sets) {
  const auto size_with = [](unsigned count) {
    hosts_world w;
    std::string names;
    for (unsigned n = 0; n < count; ++n) {
      address_set set;
      set.head.project = w.common;
      set.name = "s" + std::to_string(n);
      set.addresses = {net::address::v4(0x0a800000 + n).text()};
      w.must(create_object{set});
      names += (names.empty() ? "$" : ",$") + set.name;
    }
    auto both = rule("allow", names);
    both.destination = names;
    const auto created = w.apply(create_object{w.acl("a", {both})});
    auto lan = w.row(w.lan);
    lan.config["security.acls"] = "a";
    return created.done ? networks::router_rules(networks::build_model(w.state, lan, {1})).size()
                        : 0;
  };
  const auto small = size_with(16);
  const auto large = size_with(state::rule_names_max);
  BOOST_TEST(large > small);
  BOOST_TEST(large < 4 * small);
  BOOST_TEST(size_with(state::rule_names_max + 1) == 0U);
}

BOOST_AUTO_TEST_CASE(an_acl_that_would_not_be_enforced_is_refused) {
  hosts_world w;
  project_id shop;
  w.add_tenant(shop);
  auto own = w.acl("own");
  own.head.project = shop;
  w.must(create_object{own});
  w.must(create_object{w.acl("common")});
  auto on_shared = w.on_lan("a", {{"security.acls", "own"}});
  on_shared.head.project = shop;
  BOOST_TEST(has_text(w.refused(create_object{on_shared}), "do not apply on the shared network"));
  auto other = an_instance(w, "b");
  other.devices["eth0"] = {
      {"type", "nic"}, {"nictype", "macvlan"}, {"parent", "eth0"}, {"security.acls", "common"}};
  BOOST_TEST(has_text(w.refused(create_object{other}), "needs a managed network"));
  other.devices["eth0"] = {
      {"type", "nic"}, {"network", "br0"}, {"vlan", "10"}, {"security.acls", "common"}};
  BOOST_TEST(has_text(w.refused(create_object{other}), "VLANs"));
  other.devices["eth0"].erase("vlan");
  BOOST_TEST(w.address_of(w.must(create_object{other})) == "10.0.0.2");
}

BOOST_AUTO_TEST_CASE(tenant_cannot_weaken_the_acls_of_a_shared_network_or_claim_an_eui64_address) {
  hosts_world w;
  project_id shop;
  const auto tenant = w.add_tenant(shop);
  const auto create_with = [&](const char* key, const char* value) {
    auto one = w.on_lan("a", {{key, value}});
    one.head.project = shop;
    return w.apply(create_object{one}, {}, tenant);
  };
  BOOST_CHECK(create_with("security.acls.default.egress.action", "allow").why.code ==
              errc::forbidden);
  BOOST_TEST(
      has_text(create_with("ipv6.address", "fd42:7::1266:6aff:fe00:10").why.detail, "ff:fe"));
  BOOST_TEST(create_with("ipv6.address", "fd42:7::55").done);
  const auto model = networks::build_model(w.state, w.row(w.lan), {1});
  BOOST_REQUIRE(model.ports.size() == 1U);
  BOOST_TEST(model.ports[0].addresses.at(0).text() == "fd42:7::55");
  BOOST_TEST(model.ports[0].derived_address.has_value());
}

namespace {

/// A cluster in which the operator's network "lan" has consented to a peering with a tenant's
/// "own".
struct peering_world : hosts_world {
  project_id shop;
  network_peer consent;  ///< the tenant's side, which completes the peering

  explicit peering_world(const char* address, std::uint32_t level = levels::of_this_build)
      : hosts_world(level) {
    add_tenant(shop);
    const auto own = must(
        create_object{overlay("own", {{"ipv4.address", address}, {"ipv4.nat", "true"}}, shop)});
    network_peer offer;
    offer.head.project = {lan.value};
    offer.name = consent.name = "partner";
    offer.target_project = "shop";
    offer.target_network = "own";
    must(create_object{offer});
    consent.head.project = {own.value};
    consent.home = shop;
    consent.target_project = "default";
    consent.target_network = "lan";
  }

  /// Returns changes of the operator that each use addresses within 10.9.0.0/24.
  [[nodiscard]] std::vector<command_body> conflicting_changes() const {
    auto new_bridge = overlay("br1", {{"ipv4.address", "10.9.0.1/25"}});
    new_bridge.type = "bridge";
    auto with_route = row(bridge);
    with_route.config["ipv4.routes"] = "10.9.0.0/16";
    auto router = on_lan("router", {{"ipv4.routes", "10.9.0.8/29"}});
    router.devices["eth0"]["network"] = "br0";
    return {create_object{new_bridge}, replace_object{with_route, {}}, create_object{router},
            create_object{overlay("routed", {{"ipv4.address", "10.9.0.1/24"}})},
            create_object{forward(row(lan), "10.9.0.10")}};
  }
};

}  // namespace

BOOST_AUTO_TEST_CASE(tenant_cannot_peer_with_the_subnet_of_a_managed_bridge) {
  peering_world w("10.0.0.1/24");
  BOOST_TEST(has_text(w.refused(create_object{w.consent}), "would divert"));
  peering_world earlier("10.0.0.1/24", levels::sixth);
  earlier.must(create_object{earlier.consent});
}

BOOST_AUTO_TEST_CASE(peered_subnet_of_a_tenant_and_managed_addresses_exclude_each_other) {
  const auto count = peering_world("10.9.0.1/24").conflicting_changes().size();
  for (std::size_t n = 0; n < count; ++n) {
    BOOST_TEST_CONTEXT("change " << n) {
      peering_world peered_last("10.9.0.1/24");
      peered_last.must(peered_last.conflicting_changes()[n]);
      BOOST_TEST(has_text(peered_last.refused(create_object{peered_last.consent}), "would divert"));
      peering_world peered_first("10.9.0.1/24");
      peered_first.must(create_object{peered_first.consent});
      BOOST_TEST(has_text(peered_first.refused(peered_first.conflicting_changes()[n]),
                          R"(network "own" in project "shop")"));
      peered_first.must(create_object{
          hosts_world::overlay("hidden", {{"ipv4.address", "10.9.0.1/24"}, {"ipv4.nat", "true"}})});
      peering_world earlier("10.9.0.1/24", levels::sixth);
      earlier.must(create_object{earlier.consent});
      earlier.must(earlier.conflicting_changes()[n]);
    }
  }
}

BOOST_AUTO_TEST_CASE(leased_address_blocks_a_subnet_change_until_its_nic_is_removed) {
  hosts_world w;
  const auto id = w.must(create_object{w.on_lan("a", {{"ipv4.address", "10.7.0.5"}})});
  BOOST_TEST(w.address_of(id) == "10.7.0.5");
  auto lan = w.row(w.lan);
  lan.config["ipv4.address"] = "10.9.0.1/24";
  BOOST_TEST(has_text(w.refused(replace_object{lan, {}}), "device \"eth0\" of instance \"a\""));
  auto without_nic = *w.state.row<instance>(w.common, id);
  without_nic.devices.clear();
  w.must(replace_object{without_nic, {}});
  BOOST_TEST(w.state.all<network_lease>().empty());
  w.must(replace_object{lan, {}});
}

BOOST_AUTO_TEST_SUITE_END()
