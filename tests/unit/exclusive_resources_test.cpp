#include "actors/workflows/revisions/exclusive_resources.hpp"

#include "tests/unit/network_world.hpp"

using namespace muster;

BOOST_FIXTURE_TEST_CASE(external_route_is_exclusive_only_on_an_uplink, net_world) {
  const auto replica = on_lan("a", {{"ipv4.routes.external", "198.51.100.8/30"}});
  BOOST_TEST(!workflows::exclusive_resources_of(state, {}, replica).has_any());
  auto uplink = *state.row<network>({}, bridge);
  uplink.config["ipv4.dhcp.ranges"] = "10.0.0.2-10.0.0.99";
  uplink.config["ipv4.ovn.ranges"] = "10.0.0.200-10.0.0.210";
  must(replace_object{uplink, {}});
  auto overlay = *state.row<network>({}, lan);
  overlay.config.insert({{"network", "br0"}, {"ipv4.nat", "true"}, {"ipv6.nat", "true"}});
  must(replace_object{overlay, {}});
  BOOST_TEST(workflows::exclusive_resources_of(state, {}, replica).address == "eth0");
}

BOOST_FIXTURE_TEST_CASE(only_a_vm_with_a_gpu_is_stopped_before_its_replacement, net_world) {
  auto replica = an_instance(*this, "a");
  replica.devices["g"] = {{"type", "gpu"}};
  for (const char* type : {"container", machine_type}) {
    replica.type = type;
    const auto uses = workflows::exclusive_resources_of(state, {}, replica);
    BOOST_TEST(workflows::policy_for({}, uses).stops_first == is_machine(replica));
  }
}
