#include "actors/networks/model_builder.hpp"

#include "actors/host/instance_devices/host_interface.hpp"
#include "actors/networks/encryption/wireguard_text.hpp"
#include "actors/networks/health/backend_checks.hpp"
#include "actors/networks/rules/overlay_addresses.hpp"
#include "actors/reconcile/instance_spec.hpp"
#include "actors/state/instance_references.hpp"
#include "actors/state/network_users.hpp"
#include "actors/state/networks/acls.hpp"
#include "actors/state/networks/leases.hpp"
#include "actors/state/networks/peers.hpp"
#include "actors/state/networks/uplinks.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "schemas/application_replicas.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/net/network_config.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/network_local_names.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/mac_patterns.hpp"

#include <algorithm>

namespace muster::networks {

namespace {

/// Returns the ACL policy that the `security.acls*` keys of a network or NIC define.
/// @param inherited the network's policy, if `config` belongs to a NIC
acl_policy policy_of(const string_map& config, acl_policy inherited) {
  for (auto& name : units::words(value_in(config, "security.acls")))
    inherited.acls.insert(std::move(name));
  for (const auto& [direction, otherwise] :
       {std::pair{"ingress", &inherited.ingress}, std::pair{"egress", &inherited.egress}}) {
    const auto key = std::string("security.acls.default.") + direction;
    if (const auto action = state::parse_acl_action(value_in(config, key + ".action")))
      *otherwise = {*action, otherwise->is_logged, true};
    otherwise->is_logged =
        units::flag(value_in(config, key + ".logged")).value_or(otherwise->is_logged);
  }
  return inherited;
}

bool is_in_restricted_project(const state_view& s, const instance& row) {
  const auto owner = s.row<project>({}, {row.head.project.value});
  return owner && state::is_restricted(*owner);
}

class model_builder {
public:
  model_builder(const state_view& s, const network& row, member_id self)
      : s_(s), is_overlay_(kind_of_network(row.type).is_cluster_wide) {
    model_.row = row;
    model_.self = self;
    model_.mac_pattern = mac_pattern_for(s, {});
    auto config = row.config;
    if (const auto own = row.across.parts.find(self); own != row.across.parts.end())
      for (const auto& [key, value] : own->second.config) config[key] = value;
    model_.config = net::parse_network_config(config);
    model_.problems = model_.config.problems;
  }

  network_model build(const std::set<std::string>& offline_backends,
                      const std::set<std::string>& still_plugged) && {
    if (!kind_of_network(model_.row.type).has_dhcp_and_dns) return std::move(model_);
    model_.hosts = state::member_hosts(s_);
    model_.applied = s_.applied();
    if (model_.config.is_encrypted) model_.encrypted_networks = s_.all<network>();
    std::erase_if(model_.encrypted_networks, std::not_fn(is_encrypted));
    model_.has_older_members = !supports(s_, feature::network_isolation);
    model_.policy = policy_of(model_.row.config, {});
    model_.isolated = state::isolation_of(s_, model_.row);
    if (model_.isolated != state::isolation::nobody) removed_nics_ = still_plugged;
    add_ports();
    model_.has_removed_nics = !removed_nics_.empty();
    model_.isolated_interfaces.merge(removed_nics_);
    if (is_overlay_) add_other_networks();
    add_acls();
    add_services(offline_backends);
    if (model_.isolated == state::isolation::everybody || !model_.isolated_interfaces.empty())
      add_protected_addresses();
    return std::move(model_);
  }

private:
  void add_ports() {
    std::map<std::pair<object_id, std::string>, std::string> leases;
    for (const auto& lease : s_.all<network_lease>(project_id{model_.row.head.id.value}))
      leases[{lease.holder, lease.device}] = lease.name;
    state::each_instance_on(s_, model_.row, [&](const instance& user, const device_map& devices) {
      const bool is_isolated = model_.isolated == state::isolation::restricted_projects
                                   ? is_in_restricted_project(s_, user)
                                   : model_.isolated == state::isolation::everybody;
      const auto has_policy = [](const auto& device) {
        return state::has_own_policy(device.second);
      };
      // The model of a bridge network lists only the NICs that need firewall rules of their own.
      const bool is_local = user.owner == model_.self;
      const bool is_filtered_here =
          is_local && (is_isolated || !model_.policy.acls.empty() || !removed_nics_.empty());
      if (!is_overlay_ && !is_filtered_here &&
          std::none_of(devices.begin(), devices.end(), has_policy))
        return;
      for (const auto& nic :
           instances::nics_of(s_, devices, user.uuid, user.owner, user.head.project)) {
        auto port = port_of(user, devices.at(nic.device), nic, leases[{user.head.id, nic.device}]);
        for (const auto& interface : port.interfaces) {
          removed_nics_.erase(interface.text());
          if (is_local && is_isolated) model_.isolated_interfaces.insert(interface.text());
        }
        if (is_overlay_) add_application_name(user, port);
        model_.ports.push_back(std::move(port));
      }
    });
  }

  void add_other_networks() {
    for (const auto& subnet : model_.config.subnets())
      model_.internal.push_back(subnet.addresses());
    for (const auto& port : model_.ports)
      for (const auto& route : port.routes) model_.internal.push_back(route.addresses());
    if (const auto uplink = state::uplink_network_of(s_, model_.row))
      model_.uplink = {uplink->head.id, net::parse_uplink_config(uplink->config), uplink->gateway,
                       state::external_prefixes(s_, model_.row)};
    auto taken = model_.internal;
    for (const auto& other : state::peered_networks(s_, model_.row))
      for (const auto& subnet : net::parse_network_config(other.config).subnets())
        taken.push_back(subnet.addresses());
    for (const auto& peer : s_.all<network_peer>(project_id{model_.row.head.id.value}))
      if (const auto other = state::peered_network(s_, peer))
        model_.peers.push_back({other->head.id, local_network_name(*other),
                                "@" + model_.row.name + "/" + peer.name,
                                routes_to_peer(*other, taken)});
  }

  /// Returns the subnets of a peer, its listen addresses and the routes of its NICs. The latter two
  /// are left out if they would divert a member's address, or addresses that are already `taken`.
  std::vector<net::prefix> routes_to_peer(const network& other,
                                          std::vector<net::range>& taken) const {
    auto routes = net::parse_network_config(other.config).subnets();
    const auto add = [&](const net::prefix& route) {
      if (!net::reserved_use(route.addresses()).empty() ||
          std::ranges::any_of(model_.hosts,
                              [&](const auto& host) { return host.has_address(route.host); }) ||
          std::ranges::any_of(taken,
                              [&](const auto& one) { return one.overlaps(route.addresses()); }))
        return;
      taken.push_back(route.addresses());
      routes.push_back(route);
    };
    state::each_instance_on(s_, other, [&](const instance&, const device_map& nics) {
      for (const auto& [name, nic] : nics)
        for (const char* key : {".routes", ".routes.external"})
          std::ranges::for_each(state::routes_of_nic(nic, key), add);
    });
    std::ranges::for_each(state::external_listen_addresses(s_, other), add);
    return routes;
  }

  void add_application_name(const instance& user, const network_port& port) {
    const auto id = units::number(value_in(user.config, replica_of_key));
    const auto application = id ? s_.row<profile>(user.head.project, {*id}) : std::nullopt;
    // Skip application names with a dot: such a name could be the same as the DNS name of an
    // instance in another project.
    if (!application || application->name.find('.') != std::string::npos || !is_serving(s_, user))
      return;
    auto named = user;
    named.name = application->name;
    const auto name = net::dns_name::parse(state::dns_name_on(s_, model_.row, named));
    for (const auto& address : port.addresses)
      if (name && address.is_v4()) model_.application_names.emplace_back(*name, address);
  }

  void add_external_addresses(const instance& user, const string_map& device, network_port& port) {
    for (const char* key : {"ipv4.address.external", "ipv6.address.external"}) {
      const auto address = net::address::parse(value_in(device, key));
      if (!address) continue;
      if (state::is_forwarded_on_uplink(s_, model_.row, *address))
        port.external_addresses.push_back(*address);
      else
        model_.problems.push_back("Instance " + in_quotes(user.name) +
                                  " does not use its external address " + address->text() +
                                  ": create a network forward for that address.");
    }
  }

  network_port port_of(const instance& user, const string_map& device, const instances::nic& nic,
                       const std::string& lease) {
    network_port port;
    port.owner = user.owner;
    port.name = net::dns_name::parse(state::dns_name_on(s_, model_.row, user));
    const auto names =
        is_overlay_ ? std::set{nic.host_name} : instances::possible_host_names(user.uuid, nic);
    for (const auto& name : names)
      if (const auto parsed = net::interface_name::parse(name)) port.interfaces.push_back(*parsed);
    const auto fixed4 = is_overlay_ ? std::string{} : net::nic_address(device, "ipv4.address");
    if (const auto v4 = net::parse_address4(lease.empty() ? fixed4 : lease))
      port.addresses.push_back(*v4);
    const auto hwaddr = net::mac_address::parse(nic.hwaddr);
    const auto& gateway6 = model_.config.ipv6.gateway;
    const auto fixed6 = net::parse_address6(net::nic_address(device, "ipv6.address"));
    if (fixed6 && (!is_overlay_ || (gateway6 && gateway6->addresses().contains(*fixed6))))
      port.addresses.push_back(*fixed6);
    else if (gateway6 && hwaddr && (!is_overlay_ || !nic.ipv6.empty()))
      port.addresses.push_back(net::eui64(*gateway6, *hwaddr));
    if (is_overlay_ && fixed6 && gateway6 && hwaddr)
      port.derived_address = net::eui64(*gateway6, *hwaddr);
    if (!is_overlay_ && hwaddr)
      port.addresses.push_back(net::eui64(*net::prefix::parse("fe80::/64"), *hwaddr));
    for (const std::string key :
         {"ipv4.routes", "ipv4.routes.external", "ipv6.routes", "ipv6.routes.external"})
      for (const auto& item : units::words(value_in(device, key))) {
        const auto route = net::prefix::parse_route(item);
        if (route) port.routes.push_back(route->subnet());
        if (route && key.ends_with(".external")) port.external_routes.push_back(route->subnet());
        if (!route)
          model_.problems.push_back("The route " + in_quotes(item) + " of instance " +
                                    in_quotes(user.name) + " is not valid, and is ignored.");
      }
    port.priority = nic.priority.value_or(0);
    add_external_addresses(user, device, port);
    if (const auto outer = value_in(device, "nested"); !outer.empty() && hwaddr)
      for (const auto& parent : instances::nics_of(s_, expand(s_, user).devices, user.uuid,
                                                   user.owner, user.head.project))
        if (parent.device == outer && parent.type == instances::nic_type::overlay)
          port.nested = network_port::nesting{
              parent.link, parent.host_name,
              net::parse_number(value_in(device, "vlan"), UINT16_MAX).value_or(0), *hwaddr};
    port.policy = policy_of(device, model_.policy);
    if (port.policy.acls.empty()) port.policy = model_.policy;
    return port;
  }

  void add_acls() {
    auto names = model_.policy.acls;
    for (const auto& port : model_.ports)
      names.insert(port.policy.acls.begin(), port.policy.acls.end());
    const auto home = state::home_of_acls(s_, model_.row);
    auto subjects = names;
    subjects.insert("@internal");
    for (const auto& name : names) {
      const auto row = s_.by_name<network_acl>(home, name);
      auto parsed = row ? state::parse_acl(*row) : fail(errc::not_found, "It does not exist");
      auto& known = model_.acls[name];
      if (!parsed) {
        model_.problems.push_back("Network ACL " + in_quotes(name) +
                                  " rejects all traffic until it is corrected. " +
                                  parsed.error().detail + ".");
        continue;
      }
      for (const auto* rules : {&parsed->ingress, &parsed->egress})
        for (const auto& rule : *rules)
          for (const auto* side : {&rule.source, &rule.destination})
            subjects.insert(side->names.begin(), side->names.end());
      known = *std::move(parsed);
    }
    if (names.empty()) return;
    for (const auto& subject : subjects) model_.subjects[subject] = addresses_of(subject, home);
  }

  /// Returns the addresses that a named subject of an ACL rule stands for. The name of an ACL means
  /// the NICs that use the ACL. On a bridge it also means the subnets of the networks that use the
  /// ACL.
  [[nodiscard]] std::vector<net::range> addresses_of(const std::string& subject,
                                                     project_id home) const {
    std::vector<net::range> ranges;
    const auto add_subnets = [&](const net::network_config& config) {
      for (const auto& subnet : config.subnets()) ranges.push_back(subnet.addresses());
    };
    if (subject.find('/') != std::string::npos) {
      for (const auto& peer : model_.peers)
        for (const auto& route : peer.routes)
          if (peer.subject == subject) ranges.push_back(route.addresses());
    } else if (subject.starts_with('@')) {
      add_subnets(model_.config);
    } else if (subject.starts_with('$')) {
      const auto set = s_.by_name<address_set>(home, subject.substr(1)).value_or(address_set{});
      for (const auto& item : set.addresses)
        if (const auto one = net::range::parse(item)) ranges.push_back(*one);
    } else {
      for (const auto& port : model_.ports)
        if (port.policy.acls.contains(subject) && (is_overlay_ || port.policy != model_.policy))
          for (const auto& one : port.ranges()) ranges.push_back(one);
      for (const auto& other : is_overlay_ ? std::vector<network>{} : s_.all<network>(project_id{}))
        if (policy_of(other.config, {}).acls.contains(subject))
          add_subnets(net::parse_network_config(other.config));
    }
    return ranges;
  }

  void add_service(const object& row, result<state::published_address> parsed) {
    if (!parsed) return model_.problems.push_back(parsed.error().detail + ": it is ignored.");
    const auto inner = inner_address(row, parsed->listen.family);
    model_.services.push_back({*std::move(parsed), inner});
  }

  void add_services(const std::set<std::string>& offline_backends) {
    const project_id within{model_.row.head.id.value};
    for (const auto& forward : s_.all<network_forward>(within))
      if (!forward.location || forward.location == model_.self)
        add_service(forward, state::parse_published(forward));
    for (const auto& balancer : s_.all<load_balancer>(within)) {
      auto parsed =
          state::parse_published(with_replicas(s_, balancer), is_health_checked(balancer));
      if (parsed) {
        for (auto& mapping : parsed->ports)
          std::erase_if(mapping.targets, [&](const state::port_target& target) {
            return offline_backends.contains(net::text_of(mapping.protocol) + " " + target.text());
          });
        std::erase_if(parsed->ports, [](const auto& mapping) { return mapping.targets.empty(); });
      }
      add_service(balancer, std::move(parsed));
    }
  }

  /// Lets isolated NICs reach the forwards of a bridge that listen on a member's address. A forward
  /// that is tied to one member is exempted only if that member has the listen address, or is this
  /// member, from which the packets leave.
  void add_bridge_exceptions(const network& bridge) {
    if (kind_of_network(bridge.type).is_cluster_wide) return;
    for (const auto& forward : s_.all<network_forward>(project_id{bridge.head.id.value})) {
      const auto published = state::parse_published(forward);
      const auto is_translated = [&](const state::member_host& host) {
        return host.has_address(published->listen) &&
               (!forward.location || forward.location == host.id ||
                forward.location == model_.self);
      };
      if (published && std::any_of(model_.hosts.begin(), model_.hosts.end(), is_translated))
        model_.protect.exceptions.push_back(*published);
    }
  }

  void add_protected_subnets(const network& other) {
    auto& ranges = model_.protect.ranges;
    for (const auto& subnet : net::host_routes_of(other)) ranges.push_back(subnet.addresses());
    if (!state::uplink_network_of(s_, other)) return;
    const auto config = net::parse_network_config(other.config);
    for (const auto* one : {&config.ipv4, &config.ipv6})
      if (one->gateway && !one->has_nat) ranges.push_back(one->gateway->addresses());
  }

  void add_protected_addresses() {
    auto& [ranges, exceptions] = model_.protect;
    for (const char* internal : {"169.254.0.0/16", "fd6d:7573::/48"})
      ranges.push_back(*net::range::parse(internal));
    std::set<net::address> of_members;
    for (const auto& host : model_.hosts)
      for (const auto& own : host.addresses) {
        of_members.insert(own.host);
        ranges.push_back(net::range::of(own.host));
        if (own.length + 1 >= own.host.bit_count()) continue;
        // A member also receives packets at the broadcast address of its IPv4 subnet, and at the
        // subnet-router anycast address of its IPv6 subnet.
        const auto link = own.addresses();
        ranges.push_back(net::range::of(own.host.is_v4() ? link.last : link.first));
      }
    const auto& own = model_.row.head;
    for (const auto& other : s_.all<network>()) {
      if (other.head.id != own.id && (!own.project || other.head.project != own.project))
        add_protected_subnets(other);
      add_bridge_exceptions(other);
      // The routes of a bridge uplink are protected, but contain the forwards of its overlay
      // networks.
      if (state::uplink_network_of(s_, other).value_or(network{}).type == "bridge")
        for (const auto& listen : state::external_listen_addresses(s_, other))
          if (!of_members.contains(listen.host))
            exceptions.push_back(
                {listen.host,
                 {{net::transport::tcp, {1, 65535}, {}}, {net::transport::udp, {1, 65535}, {}}}});
      each_listen_address(
          s_, other, [&](const net::address& listen) { return of_members.contains(listen); },
          [&to = exceptions](const network_service& service, bool is_own) {
            if (is_own) to.push_back(service.published);
          });
    }
  }

  const state_view& s_;
  bool is_overlay_;
  /// Isolated interfaces whose NICs are no longer in the cluster state.
  std::set<std::string> removed_nics_;
  network_model model_;
};

}  // namespace

network_model build_model(const state_view& s, const network& row, member_id self,
                          const std::set<std::string>& offline_backends,
                          const std::set<std::string>& still_plugged) {
  return model_builder(s, row, self).build(offline_backends, still_plugged);
}

void each_listen_address(const state_view& s, const network& overlay,
                         const std::function<bool(const net::address&)>& is_own,
                         const std::function<void(const network_service&, bool is_own)>& visit) {
  if (!kind_of_network(overlay.type).is_cluster_wide || state::uplink_network_of(s, overlay))
    return;
  const project_id within{overlay.head.id.value};
  for (auto forward : s.all<network_forward>(within)) {
    const auto listen = net::address::parse(forward.name);
    const bool is_on_member = listen && is_own(*listen);
    if (!is_on_member) forward.ports.clear();
    if (const auto parsed = state::parse_published(forward))
      visit({*parsed, inner_address(forward, parsed->listen.family)}, is_on_member);
  }
  for (const auto& balancer : s.all<load_balancer>(within)) {
    const auto listen = net::address::parse(balancer.name);
    if (!listen) continue;
    state::published_address published{*listen, {}};
    const bool is_on_member = is_own(*listen);
    for (const auto& port : is_on_member ? balancer.ports : std::vector<balancer_port>{}) {
      const auto protocol = net::parse_transport(port.protocol);
      const auto ranges = net::parse_ports(port.listen_port, net::number_syntax::lenient);
      if (!protocol || !ranges) continue;  // the network's own model reports the invalid port
      for (const auto& range : *ranges) published.ports.push_back({*protocol, range, {}});
    }
    visit({published, inner_address(balancer, listen->family)}, is_on_member);
  }
}

bool needs_rules_before_start(const state_view& s, const instance& row) {
  const auto devices = expand(s, row).devices;
  return std::any_of(devices.begin(), devices.end(), [&](const auto& named) {
    const auto& device = named.second;
    if (value_in(device, "type") != "nic") return false;
    if (state::has_own_policy(device) || device.contains("ipv4.address.external") ||
        device.contains("ipv6.address.external"))
      return true;
    const auto on = find_network(s, row.head.project, state::link_of(device));
    return on && state::isolation_of(s, *on) == state::isolation::restricted_projects &&
           is_in_restricted_project(s, row);
  });
}

}  // namespace muster::networks
