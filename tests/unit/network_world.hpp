#pragma once
#include "tests/unit/state_world.hpp"

/// A cluster state with networks, for tests of the rules that validate network changes.
namespace muster {

/// A cluster with the bridge "br0" and the overlay network "lan".
struct net_world : world {
  project_id common;
  object_id bridge;
  object_id lan;

  explicit net_world(std::uint32_t level = levels::of_this_build) : world(cluster_of_one()) {
    must(raise_level{level});
    common = {state.by_name<project>({}, "default")->head.id.value};
    bridge = make("br0", "bridge", "10.0.0.1/24", "fd42::1/64");
    lan = make("lan", "ovn", "10.7.0.1/29", "fd42:7::1/64");
  }
  object_id make(const char* name, const char* type, const char* address, const char* address6) {
    network n;
    n.name = name;
    n.type = type;
    n.config = {{"ipv4.address", address}, {"ipv6.address", address6}};
    return must(create_object{n});
  }
  object_id must(command_body body) {
    const auto made = apply(std::move(body));
    BOOST_REQUIRE_MESSAGE(made.done, made.why.detail);
    return made.id;
  }
  std::string refused(command_body body) {
    const auto made = apply(std::move(body));
    BOOST_TEST(!made.done);
    return made.why.detail;
  }
  [[nodiscard]] network_acl acl(const std::string& name, std::vector<acl_rule> ingress = {},
                                std::vector<acl_rule> egress = {}) const {
    network_acl a;
    a.head.project = common;
    a.name = name;
    a.ingress = std::move(ingress);
    a.egress = std::move(egress);
    return a;
  }
  [[nodiscard]] instance on_lan(const std::string& name, string_map nic = {}) const {
    auto i = an_instance(*this, name);
    nic["type"] = "nic";
    nic["network"] = "lan";
    i.devices["eth0"] = std::move(nic);
    return i;
  }
  std::string address_of(object_id instance_id) {
    must(lease_addresses{{table::instance, common, instance_id}});
    for (const auto& l : state.all<network_lease>())
      if (l.holder == instance_id) return l.name;
    return {};
  }
};

inline acl_rule rule(std::string action, std::string source = {}, std::string protocol = {},
                     std::string port = {}) {
  acl_rule r;
  r.action = std::move(action);
  r.source = std::move(source);
  r.protocol = std::move(protocol);
  r.destination_port = std::move(port);
  r.state = "enabled";
  return r;
}

}  // namespace muster
