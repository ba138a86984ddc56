#include "http/resources/cluster/joining.hpp"

#include "actors/host/net/links.hpp"
#include "actors/node/node.hpp"
#include "actors/pools/pool_driver.hpp"
#include "http/config/join_values.hpp"
#include "http/resources/cluster/join_admission.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/quotes.hpp"

namespace muster::http {

namespace {

failure unmet_requirement(const std::string& subject, const std::string& why) {
  return fail(errc::refused, "Cannot set up " + subject + " on this server: " + why +
                                 ". Correct the server or the member-specific value, and join "
                                 "again with the same token");
}

status check_required_pool(const std::string& data_dir, const json_object& pool) {
  const auto subject = "storage pool " + in_quotes(pool.text("name"));
  const auto* driver = keeper::find_driver(keeper::pool_drivers(), pool.text("driver"));
  if (!driver)
    return unmet_requirement(subject, "this release lacks the driver " + pool.text("driver"));
  const auto good = driver->check_source(
      {data_dir, pool.text("name"), pool.map("config").value_or(string_map{}), std::nullopt});
  return good ? ok() : unmet_requirement(subject, good.error().detail);
}

status check_required_interface(const state_view& own, const json_object& interface) {
  const auto networks = own.all<network>();
  const bool is_own_bridge = std::ranges::any_of(networks, [&](const network& row) {
    return row.type == "bridge" && row.name == interface.text("name");
  });
  const auto found = host_net::link_named({}, interface.text("name"));
  MUSTER_TRY(found);
  if (*found && !is_own_bridge) return ok();
  return unmet_requirement(
      "network " + in_quotes(interface.text("network")),
      "the interface " + in_quotes(interface.text("name")) + " of the key " +
          in_quotes(interface.text("key")) +
          (is_own_bridge ? " is a network of this server, which the join removes"
                         : " does not exist"));
}

status check_join_requirements(const node::node& server, const std::string& json) {
  const auto required = json_object::parse(json);
  MUSTER_TRY(required);
  for (const auto& pool : required->objects("pools").value_or(std::vector<json_object>{}))
    MUSTER_TRY(check_required_pool(server.data_dir(), pool));
  for (const auto& one : required->objects("interfaces").value_or(std::vector<json_object>{}))
    MUSTER_TRY(check_required_interface(*server.local_view(), one));
  return required->good();
}

/// Returns whether a network has failed only because another network had not yet created its
/// parent. The next attempt then succeeds.
bool awaits_network_retry(const state_view& s, member_id self) {
  return std::ranges::any_of(s.all<network>(), [&](const network& row) {
    const auto own = row.across.parts.find(self);
    if (own == row.across.parts.end() || own->second.state != part_state::errored) return false;
    const auto parent = value_in(own->second.config, "parent");
    if (parent.empty()) return false;
    const auto link = host_net::link_named({}, parent);
    return link && *link;
  });
}

/// Adds the pools and networks that have failed on this member, or that it has not finished.
void add_unavailable_parts(const state_view& s, member_id self, join_report& report) {
  each_spread(s, [&](const object& row) {
    const auto& across = *spread_of(row);
    const auto own = across.parts.find(self);
    if (own == across.parts.end()) return true;
    const bool is_pool = table_of(row) == table::storage_pool;
    const auto subject = (is_pool ? "Storage pool " : "Network ") + in_quotes(name_of(row));
    if (own->second.state == part_state::errored) {
      report.failed[std::string(name_of(row))] = own->second.reason;
      report.warnings.push_back(subject + " is unavailable on this member: " + own->second.reason +
                                ". Remove the cause, or correct its keys with: incus " +
                                (is_pool ? "storage" : "network") + " set --target");
    } else if (is_due(across, self)) {
      report.warnings.push_back(subject + " is still being created on this member");
    }
    return true;
  });
}

}  // namespace

result<join_report> join_cluster(api& a, const node::join_intent& intent) {
  auto& server = a.server();
  join_report report;
  if (!intent.is_witness) {
    const auto required = server.ask_join_requirements(intent);
    MUSTER_TRY(required);
    if (*required) {
      MUSTER_TRY(check_join_requirements(server, **required));
    } else if (!intent.config.empty()) {
      report.warnings.emplace_back(
          "The member-specific values were not checked before the join, because the cluster runs "
          "an earlier release");
    }
  }
  MUSTER_TRY(server.join(intent));
  // Scripts create instances as soon as the join has ended.
  const auto self = server.self();
  const auto is_set_up = [&] {
    const auto now = server.local_view();
    return !owes(*now, self) && !awaits_network_retry(*now, self);
  };
  ignore_error(a.work().wait_until(clock::now() + limits::parts_deadline,
                                   "the pools and networks of this member", is_set_up),
               "the status of each pool and network shows what is missing");
  a.work().wait_for_stable_roles();
  if (const auto unused = sort_join_values(*server.local_view(), intent.config).unused;
      !unused.empty()) {
    report.warnings.push_back(unused_values_message(unused));
    // A member of an earlier release admits the server without storing this warning.
    if (const auto stored = warn_of_unused_values(server, self, unused); !stored)
      report.warnings.push_back(stored.error().detail);
  }
  add_unavailable_parts(*server.local_view(), self, report);
  return report;
}

}  // namespace muster::http
