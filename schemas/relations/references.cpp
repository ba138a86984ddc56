#include "schemas/relations/references.hpp"

#include "schemas/basic/units.hpp"
#include "schemas/net/network_config.hpp"
#include "schemas/relations/identities.hpp"

#include <algorithm>

namespace muster {

namespace {

void add_devices(std::vector<target>& all, const device_map& devices) {
  for (const auto& [name, device] : devices) {
    const auto on = value_in(device, value_in(device, "network").empty() ? "parent" : "network");
    for (const auto& address : units::words(net::nic_address(device, "ipv4.address")))
      all.push_back(by_address(on, address));
    if (const auto address = value_in(device, "hwaddr"); !address.empty())
      all.push_back(by_hwaddr(on, address));
    if (auto network = value_in(device, "network"); !network.empty())
      all.push_back({table::network, std::move(network)});
    if (const auto link = value_in(device, "parent"); !link.empty()) all.push_back(by_link(link));
    for (auto& acl : units::words(value_in(device, "security.acls")))
      all.push_back({table::network_acl, std::move(acl)});
    auto pool = value_in(device, "pool");
    if (pool.empty()) continue;
    if (const auto source = value_in(device, "source"); !source.empty())
      all.push_back(by_place(pool, source));
    all.push_back({table::storage_pool, std::move(pool)});
  }
}

void add_profiles(std::vector<target>& all, const std::vector<std::string>& names) {
  for (const auto& name : names) all.push_back({table::profile, name});
}

void add(std::vector<target>& all, const instance& row) {
  all.push_back(by_id(table::instance, row.head.id));
  all.push_back(by_uuid(row.uuid));
  all.push_back(by_dns_name(row.name));
  all.push_back(by_id(table::member, row.owner));
  all.push_back({table::image, row.image_fingerprint});
  if (auto group = value_in(row.config, "volatile.cluster.group"); !group.empty())
    all.push_back({table::cluster_group, std::move(group)});
  add_profiles(all, row.profiles);
  add_devices(all, row.devices);
}

void add(std::vector<target>& all, const profile& row) {
  all.push_back(by_id(table::project, row.head.project));
  add_devices(all, row.devices);
}

void add(std::vector<target>& all, const network_acl& row) {
  all.push_back(by_id(table::project, row.head.project));
  for (const auto* rules : {&row.ingress, &row.egress})
    for (const auto& rule : *rules)
      for (const auto* list : {&rule.source, &rule.destination})
        for (auto& word : units::words(*list))
          if (word.starts_with('$'))
            all.push_back({table::address_set, word.substr(1)});
          else if (word.find_first_of(".:") == std::string::npos)  // not an address
            all.push_back({table::network_acl, std::move(word)});
}

void add(std::vector<target>& all, const network& row) {
  for (auto& acl : units::words(value_in(row.config, "security.acls")))
    all.push_back({table::network_acl, std::move(acl)});
}

void add(std::vector<target>& all, const address_set& row) {
  all.push_back(by_id(table::project, row.head.project));
}

void add(std::vector<target>& all, const network_zone& row) {
  all.push_back(by_id(table::project, row.head.project));
}

void add(std::vector<target>& all, const zone_record& row) {
  all.push_back(by_id(table::project, row.home));
}

void add(std::vector<target>& all, const image& row) {
  all.push_back({table::image, row.fingerprint});
  for (const auto id : row.locations) all.push_back(by_id(table::member, id));
  add_profiles(all, row.profiles);
}

void add(std::vector<target>& all, const volume& row) {
  all.push_back({table::volume, row.name});
  all.push_back(by_id(table::member, row.owner));
  all.push_back(by_id(table::storage_pool, row.pool));
}

void add(std::vector<target>& all, const network_lease& row) {
  all.push_back(by_id(table::instance, row.holder));
}

void add(std::vector<target>& all, const warning& row) { all.push_back(by_subject(row.about)); }

template <class Row>
void add(std::vector<target>&, const Row&) {}

}  // namespace

bool may_refer(table from) {
  return from == table::instance || from == table::profile || from == table::image ||
         from == table::volume || from == table::network_lease || from == table::warning ||
         from == table::network || from == table::network_acl || from == table::address_set ||
         from == table::network_zone || from == table::zone_record;
}

std::vector<target> targets_of(const object& row) {
  std::vector<target> all;
  std::visit([&](const auto& typed) { add(all, typed); }, row);
  std::sort(all.begin(), all.end());
  all.erase(std::unique(all.begin(), all.end()), all.end());
  return all;
}

}  // namespace muster
