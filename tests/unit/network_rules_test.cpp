#include "actors/networks/health/backend_checks.hpp"
#include "actors/networks/model_builder.hpp"
#include "actors/networks/rules/bridge_rules.hpp"
#include "actors/networks/rules/router_routes.hpp"
#include "actors/networks/zones/zone_text.hpp"
#include "actors/state/networks/zone_entries.hpp"
#include "schemas/basic/ip_text.hpp"
#include "schemas/codec/levels.hpp"
#include "tests/unit/network_world.hpp"

using namespace muster;

BOOST_AUTO_TEST_SUITE(network_rules)

BOOST_AUTO_TEST_CASE(invalid_acl_rule_is_refused_with_its_index) {
  net_world w;
  const std::pair<acl_rule, const char*> wrong[] = {
      {rule("accept"), "Action must be one of"},
      {rule("allow", "10.0.0.300"), "Invalid Source: Invalid subject \"10.0.0.300\""},
      {rule("allow", "$friends"), "Failed getting network address set \"friends\""},
      {rule("allow", "", "tcp", "80-70"), "Start port 80 must be lower than end port 70"},
      {rule("allow", "", "icmp4", "80"), "cannot be used with \"icmp4\" protocol"},
      {rule("allow", "", "", "80"), "cannot be used without specifying protocol"},
      {rule("allow", "fd42::1", "icmp4"), "Cannot use IPv6 source addresses with \"icmp4\""},
      {rule("drop"), "Duplicate of ingress rule 0"}};
  for (const auto& [bad, why] : wrong) {
    const auto said = w.refused(create_object{w.acl("a", {rule("drop"), bad})});
    BOOST_TEST(said.starts_with("Invalid ingress rule 1: "), said);
    BOOST_TEST(said.find(why) != std::string::npos, said);
  }
  // In an egress rule, a named subject cannot be the source.
  BOOST_TEST(w.refused(create_object{w.acl("a", {}, {rule("allow", "@internal")})})
                 .find("Named subjects not allowed") != std::string::npos);
  for (const char* name : {"192.168.1.1", "@x", "1", "-a", ""})
    BOOST_TEST(!w.apply(create_object{w.acl(name)}).done, name);
}

BOOST_AUTO_TEST_CASE(acl_that_is_in_use_cannot_be_deleted) {
  net_world w;
  const auto id = w.must(create_object{w.acl("web", {rule("allow", "web")})});
  auto bridge = *w.state.row<network>({}, w.bridge);
  bridge.config["security.acls"] = "none-such";
  BOOST_TEST(w.refused(replace_object{bridge, {}}) == "Network ACL \"none-such\" does not exist");
  bridge.config["security.acls"] = "web";
  w.must(replace_object{bridge, {}});
  const row_key key{table::network_acl, w.common, id};
  BOOST_TEST(w.refused(erase_object{key, {}}) == "Cannot delete an ACL that is in use");
  bridge.config.erase("security.acls");
  w.must(replace_object{bridge, {}});
  w.must(erase_object{key, {}});
}

BOOST_AUTO_TEST_CASE(acl_rules_are_generated_in_order_of_precedence) {
  net_world w;
  w.must(create_object{w.acl("a", {rule("allow", "10.1.0.0/16,fd00::/8", "tcp", "80"),
                                   rule("drop", "@external"), rule("reject", "a")})});
  auto bridge = *w.state.row<network>({}, w.bridge);
  bridge.config["security.acls"] = "a";
  w.must(replace_object{bridge, {}});
  const auto rules_of = [&](const network& row) {
    return networks::bridge_rules(networks::build_model(w.state, row, {1}))
        .at(networks::bridge_table::filter);
  };
  const auto text = rules_of(*w.state.row<network>({}, w.bridge));
  std::size_t at = 0;
  for (const char* part :
       {"set subject2.br0 {\ntype ipv4_addr\nflags interval\nelements = { 10.0.0.0/24 }",
        "set subject5.br0 {\ntype ipv4_addr\nflags interval\nelements = { 10.0.0.0/24 }",
        "chain rules0.br0 {\ntcp dport 80 ip saddr 10.1.0.0/16 accept\n",
        "tcp dport 80 ip6 saddr fd00::/8 accept\n}",
        "chain rules4.br0 {\nip saddr != @subject2.br0 drop\n",
        "chain rules7.br0 {\nip saddr @subject5.br0 reject\n",
        "chain ingress.br0 {\njump rules4.br0\njump rules7.br0\njump rules0.br0\n}",
        "iifname \"br0\" reject", "oifname \"br0\" reject"}) {
    const auto next = text.find(part, at);
    BOOST_TEST(next != std::string::npos, part << " is not behind the one before in " << text);
    if (next != std::string::npos) at = next;
  }
  bridge.config.erase("security.acls");
  BOOST_TEST(rules_of(bridge) == "");
}

BOOST_AUTO_TEST_CASE(each_address_is_leased_to_one_nic) {
  net_world w;
  const auto a = w.must(create_object{w.on_lan("a")});
  const auto b = w.must(create_object{w.on_lan("b", {{"ipv4.address", "10.7.0.3"}})});
  const auto c = w.must(create_object{w.on_lan("c")});
  BOOST_TEST(w.address_of(a) == "10.7.0.2");
  // Instance b has not started yet, but has reserved 10.7.0.3.
  BOOST_TEST(w.address_of(c) == "10.7.0.4");
  BOOST_TEST(w.address_of(b) == "10.7.0.3");
  w.must(erase_object{{table::instance, w.common, a}, {}});
  BOOST_TEST(w.address_of(c) == "10.7.0.4");  // c keeps its address when lower ones are freed
  const auto d = w.must(create_object{w.on_lan("d")});
  BOOST_TEST(w.address_of(d) == "10.7.0.2");
  BOOST_TEST(w.refused(create_object{w.on_lan("e", {{"ipv4.address", "10.7.0.4"}})})
                 .find("already defined on another NIC") != std::string::npos);
  for (const char* name : {"f", "g"})
    BOOST_TEST(!w.address_of(w.must(create_object{w.on_lan(name)})).empty());
  const auto last = w.must(create_object{w.on_lan("h")});
  BOOST_TEST(
      w.refused(lease_addresses{{table::instance, w.common, last}}).find("has no free address") !=
      std::string::npos);
}

BOOST_AUTO_TEST_CASE(nic_and_forward_of_one_network_never_share_an_address) {
  net_world w;
  const auto forward_on = [&](const char* address) {
    network_forward forward;
    forward.head.project = {w.lan.value};
    forward.name = address;
    return create_object{forward};
  };
  w.must(forward_on("10.7.0.2"));
  BOOST_TEST(w.address_of(w.must(create_object{w.on_lan("leased")})) == "10.7.0.3");
  w.must(create_object{w.on_lan("fixed", {{"ipv4.address", "10.7.0.4"},
                                          {"ipv6.address", "fd42:7::4"},
                                          {"hwaddr", "02:00:00:00:00:01"}})});
  for (const char* used :
       {"10.7.0.3", "10.7.0.4", "fd42:7::4", "fd42:7::ff:fe00:1", "fd42:7::1266:6aff:fe12:3456"})
    BOOST_TEST(w.refused(forward_on(used)).ends_with("overlaps with another network or NIC"));
  w.must(forward_on("fd42:7::2"));
  w.must(forward_on("fd42:7::ff:fe00:2"));
  for (const string_map& nic :
       {string_map{{"ipv4.address", "10.7.0.2"}}, string_map{{"ipv6.address", "fd42:7:0::2"}},
        string_map{{"hwaddr", "02:00:00:00:00:02"}}})
    BOOST_TEST(w.refused(create_object{w.on_lan("late", nic)}).find("is used by a forward") !=
               std::string::npos);
  auto gateway = forward_on("10.7.0.1");
  std::get<network_forward>(gateway.value).config["target_address"] = "10.7.0.3";
  BOOST_TEST(w.refused(gateway).find("the network's gateway") != std::string::npos);
  auto dns = forward_on("10.7.0.1");
  std::get<network_forward>(dns.value).ports = {{"udp", "50-60", "10.7.0.3", "", ""}};
  BOOST_TEST(w.refused(dns).find("the network's gateway") != std::string::npos);
  auto whole = forward_on("10.7.0.254");
  std::get<network_forward>(whole.value).config["target_address"] = "10.7.0.3";
  w.must(whole);
  auto lan = *w.state.row<network>({}, w.lan);
  lan.config["ipv4.address"] = "10.7.0.254/24";
  BOOST_TEST(w.refused(replace_object{lan, lan.head.modified}).find("takes its DNS port") !=
             std::string::npos);
}

BOOST_AUTO_TEST_CASE(only_changed_routes_are_updated) {
  networks::network_model model;
  model.self = {1};
  for (std::uint32_t n = 1; n <= 3; ++n) {
    auto& host = model.hosts.emplace_back();
    host.id = {n};
    host.tunnel_address = net::address::v4(n);
    host.port = 8443;
    auto& port = model.ports.emplace_back();
    port.owner = {n};
    port.addresses = {net::address::parse("10.7.0.1")->plus(n)};
  }
  constexpr unsigned nic_index = 9;
  const auto wanted = [&] { return networks::router_routes(model, {}, {0, 5}, false); };
  const auto changes_to = [&](const std::vector<host_net::route>& actual,
                              const std::vector<host_net::route>& applied) {
    const auto changes =
        networks::compare_routes(actual, wanted(), {applied.begin(), applied.end()},
                                 [](const auto& one) { return one.link_index == nic_index; });
    std::string text;
    for (const auto& one : changes.to_delete) text += "del " + one.destination.text() + "\n";
    for (const auto& one : changes.to_replace)
      text += "replace " + one.destination.text() + " nhid " + std::to_string(one.next_hop) + "\n";
    return text;
  };
  const auto before = wanted();
  BOOST_TEST(changes_to(before, before) == "");
  // The instance already runs on this member, but its record still names the previous member. The
  // route to its local NIC is kept.
  auto arrived = before;
  arrived.back() = {.destination = before.back().destination, .link_index = nic_index};
  BOOST_TEST(changes_to(arrived, before) == "");
  BOOST_TEST(changes_to(arrived, {}) == "replace 10.7.0.4/32 nhid 3\n");
  model.ports[1].owner = {3};
  model.ports[2].owner = {1};
  BOOST_TEST(changes_to(before, before) == "del 10.7.0.4/32\nreplace 10.7.0.3/32 nhid 3\n");
}

BOOST_AUTO_TEST_CASE(ipv4_and_ipv6_ranges_are_parsed_compared_and_formatted) {
  using namespace ip_text;
  for (const char* bad : {"", "10.0.0", "10.0.0.1/33", "10.0.0.9-10.0.0.1", "10.0.0.1-fd42::1", "x",
                          "fd42::/129", "10.0.0.1/"})
    BOOST_TEST(!parse(bad), bad);
  BOOST_TEST(contains(*parse("10.0.0.0/24"), *parse("10.0.0.5-10.0.0.255")));
  BOOST_TEST(!contains(*parse("10.0.0.0/24"), *parse("10.0.1.0")));
  BOOST_TEST(text_of(next(*parse("10.0.0.255"))) == "10.0.1.0");
  BOOST_TEST(range_of("fd42:1::1/64") == "fd42:1::/64");
  BOOST_TEST(eui64("2001:db8:1::1/64", "10:66:6a:92:f3:c1") == "2001:db8:1:0:1266:6aff:fe92:f3c1");
}

BOOST_AUTO_TEST_CASE(projects_can_have_their_own_networks_with_equal_names_and_subnets) {
  net_world w;
  project p;
  p.config = {{"features.networks", "true"}, {"limits.networks", "1"}};
  const auto project_named = [&](const char* name) {
    p.name = name;
    return project_id{w.must(create_object{p}).value};
  };
  const auto one = project_named("one");
  const auto two = project_named("two");
  const auto own = [](project_id of, const char* name, const char* type = "ovn") {
    network n;
    n.head.project = of;
    n.name = name;
    n.type = type;
    n.config = {{"ipv4.address", "10.9.0.1/24"}, {"ipv4.nat", "true"}};
    return create_object{n};
  };
  BOOST_TEST(w.refused(own(one, "lan")).find("is reserved") != std::string::npos);
  BOOST_TEST(w.refused(own(one, "net", "bridge")) ==
             "Network type does not support non-default projects");
  const auto first = w.must(own(one, "net"));
  w.must(own(two, "net"));
  BOOST_TEST(w.refused(own(one, "more")) == "Networks limit has been reached for project");
  // Both projects use the same address and name without conflict.
  for (const auto of : {one, two}) {
    auto i = w.on_lan("web", {{"ipv4.address", "10.9.0.5"}});
    i.head.project = of;
    i.devices["eth0"]["network"] = "net";
    w.must(create_object{i});
  }
  BOOST_TEST(w.refused(erase_object{{table::network, one, first}, {}}) ==
             "The network is currently in use");
  p.config = {{"features.networks", "true"}, {"restricted", "true"}};
  const auto bound = project_named("bound");
  auto shut = own(bound, "net");
  BOOST_TEST(w.refused(shut).find("network=none") != std::string::npos);
  std::get<network>(shut.value).config["network"] = "none";
  w.must(shut);
}

BOOST_AUTO_TEST_CASE(zone_is_rendered_as_a_valid_zone_file) {
  const std::pair<zone_entry, const char*> good[] = {
      {{"A", "192.0.2.1", 0}, "192.0.2.1"},
      {{"MX", "10 mail.example.org", 0}, "10 mail.example.org."},
      {{"SRV", "0 5 80 web.example.org.", 0}, "0 5 80 web.example.org."},
      {{"TXT", "v=spf1 \"a b\"", 0}, "\"v=spf1\" \"a b\""},
      {{"CAA", "0 issue ca.example", 0}, "0 issue \"ca.example\""}};
  for (const auto& [entry, text] : good) BOOST_TEST(*state::entry_text(entry) == text);
  for (const zone_entry& bad : {zone_entry{"A", "fd42::1", 0},
                                {"A", "1.2.3.4 5", 0},
                                {"MX", "mail", 0},
                                {"CNAME", "a b", 0},
                                {"TXT", "\"open", 0},
                                {"X", "1", 0}})
    BOOST_TEST(!state::entry_text(bad).ok(), bad.type << " " << bad.value);
  network_zone z;
  z.name = "example.org";
  z.config = {{"peers.ns.address", "192.0.2.9"}, {"peers.ns.key", "Zm9v"}};
  zone_record more;
  more.name = "@";
  more.entries = {{"TXT", "hello", 60}};
  const auto host = [](const char* name, const char* address, const char* domain = "") {
    return networks::zone_host{name, *net::address::parse(address), domain};
  };
  const auto settings = *state::parse_zone(z);
  const auto body =
      networks::render_zone_body(
          settings, {host("web", "10.7.0.5"), host("web", "fd42::5"), host("lan.gw", "10.7.0.1")},
          {more})
          .text;
  BOOST_TEST(body ==
             "example.org. 300 IN NS example.org.\nlan.gw.example.org. 300 IN A 10.7.0.1\n"
             "web.example.org. 300 IN A 10.7.0.5\nweb.example.org. 300 IN AAAA fd42::5\n"
             "example.org. 60 IN TXT \"hello\"\n");
  BOOST_TEST(networks::serial_in(networks::zone_file(settings, body, 42)) == 42U);
  const auto& peers = settings.peers;
  BOOST_REQUIRE(peers.size() == 1U);
  BOOST_TEST(peers[0].key_name->absolute() == "example.org_ns.");
  z.name = "0.7.10.in-addr.arpa";
  BOOST_TEST(networks::render_zone_body(*state::parse_zone(z),
                                        {host("web", "10.7.0.5", "example.org")}, {})
                 .text.ends_with("\n5.0.7.10.in-addr.arpa. 300 IN PTR web.example.org.\n"));
}

BOOST_AUTO_TEST_CASE(backend_health_changes_only_after_enough_consecutive_results) {
  const networks::backend_check how{"tcp", "10.7.0.5", 80, {}, {}, 2, 3};
  networks::backend_streak s;
  using enum networks::backend_health;
  for (const auto& [answer, is] : {std::pair{false, unknown},
                                   {false, unknown},
                                   {true, unknown},
                                   {true, online},
                                   {false, online},
                                   {false, online},
                                   {false, offline},
                                   {true, offline},
                                   {true, online}}) {
    networks::record_result(s, how, answer);
    BOOST_TEST((s.is == is));
  }
}

BOOST_AUTO_TEST_CASE(tsig_key_name_that_another_zone_uses_is_refused) {
  net_world w;
  const auto zone = [&](const char* name, const char* key) {
    network_zone made;
    made.head.project = w.common;
    made.name = name;
    made.config = {{key, "c2VjcmV0c2VjcmV0"}};
    return create_object{made};
  };
  w.must(zone("k.example", "peers.a_b.key"));
  const auto why = w.refused(zone("k.example_a", "peers.b.key"));
  BOOST_TEST(why.find("k.example_a_b") != std::string::npos, why);
}

BOOST_AUTO_TEST_CASE(zone_record_whose_full_name_or_ttl_is_invalid_is_refused) {
  net_world w;
  network_zone zone;
  zone.head.project = w.common;
  zone.name = "good.example";
  const project_id in_zone{w.must(create_object{zone}).value};
  const auto record = [&](const std::string& name, std::uint64_t ttl) {
    zone_record made;
    made.head.project = in_zone;
    made.home = w.common;
    made.name = name;
    made.entries = {{"A", "192.0.2.1", ttl}};
    return create_object{made};
  };
  const std::string label(61, 'x');
  w.must(record(label + "." + label, (1ULL << 31) - 1));
  w.refused(record(label + "." + label + "." + label + "." + label, 0));
  BOOST_TEST(w.refused(record("ttl", 1ULL << 31)).find("TTL") != std::string::npos);
}

BOOST_AUTO_TEST_SUITE_END()
